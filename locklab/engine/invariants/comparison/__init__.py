"""Compare the data in two store states.

states  finds the differences between a final state and a serial result
"""
