package main

// The container image has no CA certificates. These are used only on a system that has none.
import _ "golang.org/x/crypto/x509roots/fallback"
