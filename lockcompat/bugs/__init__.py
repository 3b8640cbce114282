"""Simulations and reference tables that earlier chapters displayed.

calling          blocking caused by a slow call inside a transaction
libraries        how popular libraries implement their locks
nightly_report   how often a scheduled job runs twice
promises         the guarantees and limits of framework features
random_arrivals  how often a check-then-act race occurs
showing          displays a case's counterexample
ways             compares nine ways to enforce an invariant in a database
"""
