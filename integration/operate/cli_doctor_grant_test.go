package operate_test

import (
	"testing"

	"github.com/pgqueue/pgqueue/gen"
	. "github.com/pgqueue/pgqueue/integration/internal/fixture"
	"github.com/pgqueue/pgqueue/internal/slow"
)

func TestDoctorNamesItsGrant(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	e := NewEnv(t, RealClock)
	role := e.Role(t, "monitor")
	cli := CLIWithURL(CLIBinary(t), e.DB.URL("user", role, "password", RolePassword))
	cli.Fails(t, 1, "", "grant_reader", "doctor")
	e.Grant(t, gen.RoleKindWorker, role)
	cli.Fails(t, 1, "", "grant_reader", "doctor")
}
