"""The `serializable_outcome` invariant: stored data, how each worker ended, and side effects.

conflicts  recognizes replies that refuse a lock or a write, or that report a failure
history    the monitor, which records each worker's conflicts and all side effects
excuses    decides whether a worker may be left out of the serial order
check      compares a final outcome with those of the serial executions
"""
