package admin_test

import (
	"github.com/otpd/otpd/internal/admin"
	"github.com/otpd/otpd/internal/admin/subjects"
)

func init() {
	admin.NewWhole = func(cfg admin.Config) *admin.Server { return subjects.New(cfg).Server }
	admin.AllSubjects = subjects.Table()
}
