"""Suspend and resume a process of a private server.

A process that has ended is ignored, because its connection reports that.
"""

import contextlib
import ctypes
import os
import signal
import sys

if sys.platform == "win32":
    _PROCESS_SUSPEND_RESUME = 0x0800

    def set_suspended(pid: int, suspended: bool) -> None:
        kernel32, ntdll = ctypes.windll.kernel32, ctypes.windll.ntdll
        if handle := ctypes.c_void_p(kernel32.OpenProcess(_PROCESS_SUSPEND_RESUME, False, pid)):
            (ntdll.NtSuspendProcess if suspended else ntdll.NtResumeProcess)(handle)
            kernel32.CloseHandle(handle)

else:

    def set_suspended(pid: int, suspended: bool) -> None:
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, signal.SIGSTOP if suspended else signal.SIGCONT)
