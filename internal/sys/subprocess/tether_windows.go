package subprocess

import (
	"os"
	"runtime"
	"unsafe"

	"golang.org/x/sys/windows"
)

// Tether makes sure that a process and its children end when this process does, even if this one is killed. Call
// release when the process has ended.
//
// The process joins a job object. Windows ends the job when its last handle is closed, which this process holds.
func Tether(p *os.Process) (release func(), err error) {
	job, err := windows.CreateJobObject(nil, nil)
	if err != nil {
		return nil, err
	}
	release = func() { _ = windows.CloseHandle(job) }

	if err := endWithJob(p, job); err != nil {
		release()
		return nil, err
	}
	return release, nil
}

func endWithJob(p *os.Process, job windows.Handle) error {
	limits := new(windows.JOBOBJECT_EXTENDED_LIMIT_INFORMATION)
	limits.BasicLimitInformation.LimitFlags = windows.JOB_OBJECT_LIMIT_KILL_ON_JOB_CLOSE

	// The call takes the address as a number, so the value must not move.
	var pinner runtime.Pinner
	pinner.Pin(limits)
	defer pinner.Unpin()

	_, err := windows.SetInformationJobObject(job, windows.JobObjectExtendedLimitInformation,
		uintptr(unsafe.Pointer(limits)), uint32(unsafe.Sizeof(*limits)))
	if err != nil {
		return err
	}

	var assignErr error
	err = p.WithHandle(func(handle uintptr) {
		assignErr = windows.AssignProcessToJobObject(job, windows.Handle(handle))
	})
	if err != nil {
		return err
	}
	return assignErr
}
