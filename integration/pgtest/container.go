package pgtest

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"os"
	"slices"
	"time"

	"github.com/containerd/errdefs"
	"github.com/jackc/pgx/v5"
	"github.com/moby/moby/api/types/container"
	"github.com/moby/moby/api/types/network"
	"github.com/moby/moby/client"
	"github.com/testcontainers/testcontainers-go"
	"github.com/testcontainers/testcontainers-go/log"
	"github.com/testcontainers/testcontainers-go/wait"

	"github.com/pgqueue/pgqueue/pgqueue/pgqueuetest"
)

const (
	// dataMount is where the tmpfs for the server's data is mounted. No version of the postgres image declares a volume at this path.
	dataMount = "/pgqueue-test"
	port      = "5432/tcp"

	// responseTimeout limits how long to wait for a response from the Docker daemon or from a container's published port. Either may accept
	// a connection and then never respond.
	responseTimeout = 5 * time.Second
	startTimeout    = 5 * time.Minute // long enough to pull the image that ImageEnv names

	ryukEnv = "TESTCONTAINERS_RYUK_DISABLED"
)

// docker is a client for a Docker daemon that connectDocker has found to be reachable.
type docker struct{ *client.Client }

func connectDocker(ctx context.Context) (d docker, err error) {
	log.SetDefault(log.NewNoopLogger())
	// Disable Ryuk, testcontainers' cleanup container. It would be another image to pull, and it is not needed: the watchdog that
	// docker.tether starts stops our container when this process exits, and Docker then removes it.
	if os.Getenv(ryukEnv) == "" {
		if err := os.Setenv(ryukEnv, "true"); err != nil {
			return docker{}, err
		}
	}
	defer func() {
		if cause := recover(); cause != nil { // testcontainers panics if the daemon stops answering during discovery
			err = fmt.Errorf("no Docker daemon answers: %v", cause)
		}
	}()
	found, err := testcontainers.NewDockerClientWithOpts(ctx)
	if err != nil {
		return docker{}, fmt.Errorf("no Docker daemon answers: %w", err)
	}
	return docker{found.Client}, nil
}

// startIfPresent starts a container only if the daemon already has the image. It never contacts a registry.
func startIfPresent(ctx context.Context, image string) (_ server, err error) {
	quick, cancel := context.WithTimeout(ctx, responseTimeout)
	defer cancel()
	d, err := connectDocker(quick)
	if err != nil {
		return server{}, err
	}
	defer func() { err = errors.Join(err, d.Close()) }()
	if _, err := d.ImageInspect(quick, image); errdefs.IsNotFound(err) {
		return server{}, fmt.Errorf("the image is missing: run docker pull %s", image)
	} else if err != nil {
		return server{}, err
	}
	return startContainer(ctx, image)
}

// startContainer starts a server in a new container, which does not outlive this process.
func startContainer(ctx context.Context, image string) (_ server, err error) {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	d, err := connectDocker(ctx)
	if err != nil {
		return server{}, err
	}
	defer func() { err = errors.Join(err, d.Close()) }()
	host, binding, err := publishedAt(ctx)
	if err != nil {
		return server{}, err
	}
	password, untether := rand.Text(), func() {}
	started, err := testcontainers.Run(ctx, image,
		testcontainers.WithCmd(serverCommand()...),
		testcontainers.WithEnv(map[string]string{
			"POSTGRES_PASSWORD": password, "PGDATA": dataMount + "/data",
			"POSTGRES_INITDB_ARGS": "--encoding=UTF8 --locale=C --no-sync", // like the local server
		}),
		testcontainers.WithTmpfs(map[string]string{dataMount: "rw"}), // in memory, for speed
		testcontainers.WithExposedPorts(port),
		testcontainers.WithHostConfigModifier(func(c *container.HostConfig) {
			c.AutoRemove = true
			c.ShmSize = 1 << 30 // parallel queries need more than Docker's 64 MB
			c.PortBindings = network.PortMap{network.MustParsePort(port): {binding}}
		}),
		testcontainers.WithAdditionalLifecycleHooks(testcontainers.ContainerLifecycleHooks{PostStarts: []testcontainers.ContainerHook{
			func(ctx context.Context, c testcontainers.Container) error {
				conn, err := d.tether(ctx, c.GetContainerID())
				if err == nil {
					untether = conn.Close
				}
				return err
			},
		}}),
		// Check readiness over TCP, because the image first starts a temporary server that listens only on a socket.
		testcontainers.WithWaitStrategyAndDeadline(WaitTimeout,
			wait.ForExec([]string{"pg_isready", "-h", "127.0.0.1"}).WithStartupTimeout(WaitTimeout)),
	)
	s := server{name: "a container of " + image, stop: func() error {
		defer untether()
		return testcontainers.TerminateContainer(started, testcontainers.StopTimeout(0))
	}}
	var mapped network.Port
	if err == nil {
		mapped, err = started.MappedPort(ctx, port)
	}
	if err == nil {
		s.url = "postgres://postgres:" + password + "@" + net.JoinHostPort(host, mapped.Port()) + "/postgres?sslmode=disable"
		err = reachable(ctx, s.url)
	}
	if err != nil {
		return server{}, errors.Join(err, s.stop())
	}
	return s, nil
}

func serverCommand() []string {
	settings := pgqueuetest.Settings()
	command := []string{"postgres"}
	for _, name := range slices.Sorted(maps.Keys(settings)) {
		command = append(command, "-c", name+"="+settings[name])
	}
	return command
}

// publishedAt returns the host on which Docker publishes a container's ports, and the port binding to request. If the host is this machine,
// the binding publishes only on the loopback interface.
func publishedAt(ctx context.Context) (host string, binding network.PortBinding, err error) {
	provider, err := testcontainers.NewDockerProvider()
	if err != nil {
		return "", binding, err
	}
	if host, err = provider.DaemonHost(ctx); host == "localhost" || host == "127.0.0.1" {
		host = "127.0.0.1"
		binding.HostIP = netip.MustParseAddr(host)
	}
	return host, binding, errors.Join(err, provider.Close())
}

// tether starts a watchdog in the container, and returns a connection to the watchdog's stdin. When that connection closes, the watchdog
// stops the container. The operating system closes the connection if the tests panic, time out or are killed.
func (d docker) tether(ctx context.Context, id string) (client.ExecAttachResult, error) {
	watchdog, err := d.ExecCreate(ctx, id, client.ExecCreateOptions{
		AttachStdin: true, AttachStdout: true,
		// cat returns when stdin closes. Then send SIGQUIT to process 1 repeatedly, because that process ignores the signal until the
		// image's entry point has started the server.
		Cmd: []string{"sh", "-c", "cat; while kill -QUIT 1; do sleep 1; done"},
	})
	if err != nil {
		return client.ExecAttachResult{}, err
	}
	return d.ExecAttach(ctx, watchdog.ID, client.ExecAttachOptions{})
}

// reachable checks that this process can connect to the container's server at url. That can fail although the server is ready, for example
// if the tests themselves run in a container and cannot reach the ports that Docker publishes.
func reachable(ctx context.Context, url string) error {
	ctx, cancel := context.WithTimeout(ctx, responseTimeout)
	defer cancel()
	conn, err := pgx.Connect(ctx, url)
	if err != nil {
		return fmt.Errorf("the container's port is unreachable: %w", err)
	}
	return conn.Close(ctx)
}
