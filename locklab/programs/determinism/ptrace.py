"""Make a thread's blocked system call return at once, with ptrace(2) on x86-64 and ARM64.

The checker attaches by itself and does not start a tool such as strace, because Yama's
ptrace_scope=1, the default on Ubuntu, lets only an ancestor trace a process.
"""

import ctypes
import functools
import os
import platform
from concurrent.futures import ThreadPoolExecutor

PTRACE_DETACH, PTRACE_SEIZE, PTRACE_INTERRUPT = 17, 0x4206, 0x4207
PTRACE_GETREGSET, PTRACE_SETREGSET, NT_PRSTATUS = 0x4204, 0x4205, 1
WALL = 0x40000000
ERESTART_RESTARTBLOCK, ERESTARTSYS = 516, 512
_IS_X86 = platform.machine() == "x86_64"
#: How many registers NT_PRSTATUS has, and which are the return value and the program counter.
_REGISTERS, _RESULT, _PC = (27, 10, 16) if _IS_X86 else (34, 0, 32)


def time_out(thread: int, return_address: int, result: int) -> None:
    """Interrupt a thread. If its call returns to this address, it returns `result` at once.

    The kernel never restarts epoll, so that returns EINTR, and an event loop checks its timers.

    Raises:
        ProcessLookupError: if the thread has ended.
        OSError: if it may not be traced.
    """
    # When a tracer's own thread ends, the kernel releases the tracee, even one that has died.
    with ThreadPoolExecutor(max_workers=1) as tracer:
        tracer.submit(_trace, thread, return_address, result).result()


def _trace(thread: int, return_address: int, result: int) -> None:
    _ptrace(PTRACE_SEIZE, thread)
    _ptrace(PTRACE_INTERRUPT, thread)
    # WNOWAIT leaves an exit status for the parent.
    stop = os.waitid(os.P_PID, thread, os.WSTOPPED | os.WEXITED | os.WNOWAIT | WALL)
    assert stop is not None
    registers = (ctypes.c_long * _REGISTERS)()
    iovec = (ctypes.c_size_t * 2)(ctypes.addressof(registers), ctypes.sizeof(registers))
    _ptrace(PTRACE_GETREGSET, thread, NT_PRSTATUS, ctypes.addressof(iovec))
    if _IS_X86:
        has_restart_code = ERESTARTSYS <= -registers[_RESULT] <= ERESTART_RESTARTBLOCK
        would_restart = has_restart_code and registers[_PC] == return_address
    else:  # the kernel has already moved back to the instruction that made the call
        would_restart = registers[_PC] == return_address - 4
    if would_restart:
        registers[_RESULT], registers[_PC] = result, return_address
        _ptrace(PTRACE_SETREGSET, thread, NT_PRSTATUS, ctypes.addressof(iovec))
    event, signal = divmod(stop.si_status, 256)
    _ptrace(PTRACE_DETACH, thread, 0, 0 if event else signal)  # pass on a signal that came first


@functools.cache
def _libc() -> ctypes.CDLL:
    return ctypes.CDLL(None, use_errno=True)


def _ptrace(request: int, thread: int, address: int = 0, data: int = 0) -> None:
    if _libc().ptrace(request, thread, ctypes.c_void_p(address), ctypes.c_void_p(data)) < 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))
