# Your application exports these metrics. Their label "lock" is the type of resource, without an ID.
#   lock_answers_total  counts operations, with the labels "asked" (acquire, renew or release) and
#                       "answer" (acquired, busy, renewed, lost, released, notowner, failed, or
#                       unknown if no reply arrived)
#   lock_tries          a histogram of the attempts per acquisition, with buckets above 10
#   lock_held_seconds   a histogram of the time from acquire to release, with buckets up to the TTL
#   lock_expired_total  counts leases that expired before the work finished
# The redis_* metrics come from oliver006/redis_exporter.
groups:
  - name: redis-locks
    rules:
      - alert: LockServerErrors
        expr: sum by (lock) (increase(lock_answers_total{answer=~"unknown|failed"}[10m])) > 0
        annotations:
          summary: Lock commands are failing or timing out.
      - alert: LockContention
        expr: histogram_quantile(0.99, sum by (lock, le) (rate(lock_tries_bucket[10m]))) > 10
        for: 5m
        annotations:
          summary: Over 1% of acquisitions need more than ten attempts.
      # Replace 30 with half of your TTL in seconds. Omit this rule for a renewed lock.
      - alert: LockHeldTooLong
        expr: histogram_quantile(0.99, sum by (lock, le) (rate(lock_held_seconds_bucket[10m]))) > 30
        for: 5m
        annotations:
          summary: Hold times are approaching the TTL.
      - alert: LeaseExpired
        expr: sum by (lock) (increase(lock_expired_total[1h])) > 0
        annotations:
          summary: A lease expired during the work, so two workers may have overlapped.
      - alert: RenewalFailed
        expr: sum by (lock) (increase(lock_answers_total{asked="renew",answer!="renewed"}[10m])) > 0
        annotations:
          summary: A worker could not renew its lease.
      - alert: RedisMayHaveLostLocks
        expr: redis_up == 0 or increase(redis_evicted_keys_total[10m]) > 0 or redis_uptime_in_seconds < 600
        annotations:
          summary: Redis is down, has restarted or has evicted keys.
