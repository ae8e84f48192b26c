//go:build unix

package devserver

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"strconv"
	"syscall"
)

// account is the OS user that runs the server binaries. PostgreSQL does not run as root.
type account struct {
	uid, gid   int
	switchUser bool // this process is root and must switch to the account
}

func serverAccount() (account, error) {
	if os.Geteuid() != 0 {
		return account{uid: os.Geteuid(), gid: os.Getegid()}, nil
	}
	var failed error
	for _, name := range []string{"postgres", "nobody"} {
		found, err := user.Lookup(name)
		if err != nil {
			failed = errors.Join(failed, err)
			continue
		}
		uid, uidErr := strconv.Atoi(found.Uid)
		gid, gidErr := strconv.Atoi(found.Gid)
		if err := errors.Join(uidErr, gidErr); err != nil {
			return account{}, fmt.Errorf("account %s: %w", name, err)
		}
		return account{uid: uid, gid: gid, switchUser: true}, nil
	}
	return account{}, fmt.Errorf("PostgreSQL does not run as root and there is no account for it: %w", failed)
}

// accountOf returns the account that runs the server whose data directory is data. If this process is root, that is the directory's owner,
// even if serverAccount would now choose another account. If this process is not root, or the directory is missing or belongs to root, it
// returns the result of serverAccount.
func accountOf(data string) (account, error) {
	user, err := serverAccount()
	if err != nil || !user.switchUser {
		return user, err
	}
	info, err := os.Lstat(data)
	if errors.Is(err, fs.ErrNotExist) {
		return user, nil
	}
	if err != nil {
		return account{}, err
	}
	if owner := info.Sys().(*syscall.Stat_t); owner.Uid != 0 {
		user.uid, user.gid = int(owner.Uid), int(owner.Gid)
	}
	return user, nil
}

func (a account) credential() *syscall.Credential {
	if !a.switchUser {
		return nil
	}
	return &syscall.Credential{Uid: uint32(a.uid), Gid: uint32(a.gid)}
}

// mkdir creates a directory that only the account can access. If the directory exists, it checks that the account owns it and that its mode
// is 0700.
func (a account) mkdir(dir string) error {
	err := os.Mkdir(dir, 0o700)
	if err == nil {
		if a.switchUser {
			return os.Lchown(dir, a.uid, a.gid)
		}
		return nil
	}
	if !errors.Is(err, fs.ErrExist) {
		return err
	}
	info, err := os.Lstat(dir)
	if err != nil {
		return err
	}
	if !info.IsDir() {
		return fmt.Errorf("%s is not a folder", dir)
	}
	if owner := info.Sys().(*syscall.Stat_t).Uid; int(owner) != a.uid {
		if owner == 0 && a.switchUser { // an earlier run was killed between mkdir and chown
			return os.Lchown(dir, a.uid, a.gid)
		}
		return fmt.Errorf("%s belongs to user %d, not to user %d", dir, owner, a.uid)
	}
	if info.Mode().Perm() != 0o700 {
		return fmt.Errorf("%s is open to others (mode %o)", dir, info.Mode().Perm())
	}
	return nil
}

// canEnter checks that the account can traverse the path to dir. It skips the check if this process already runs as the account. In that
// case, an inaccessible directory makes this process's own file operations fail with a permission error anyway.
func (a account) canEnter(dir string) error {
	if !a.switchUser {
		return nil
	}
	dir, err := filepath.EvalSymlinks(dir)
	if err != nil {
		return err
	}
	for step := dir; ; step = filepath.Dir(step) {
		info, err := os.Stat(step)
		if err != nil {
			return err
		}
		owner, mode, bit := info.Sys().(*syscall.Stat_t), info.Mode().Perm(), fs.FileMode(0o001)
		switch {
		case int(owner.Uid) == a.uid:
			bit = 0o100
		case int(owner.Gid) == a.gid:
			bit = 0o010
		}
		if mode&bit == 0 {
			return fmt.Errorf("user %d, who runs the server, may not enter %s", a.uid, step)
		}
		if step == filepath.Dir(step) {
			return nil
		}
	}
}
