package main

// Embed CA certificates, because the container image has none. They are used only if the system provides no certificates.
import _ "golang.org/x/crypto/x509roots/fallback"
