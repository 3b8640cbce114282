"""Choose a TTL from measured durations.

files        read durations from logs, lists and tables
calculation  derive the TTL
confidence   statistical bounds for a sample of this size
"""
