# Alerts that only the incident campaign loads.
groups:
  - name: incident-campaign
    rules:
      # Names each group that spends the freshness budget. The shipped burn alerts have no group label.
      - alert: GroupNotFresh
        expr: job_group:streambus_consumer_group_fresh:bool == 0
        # A group that commits every 60 s can exceed the objective of 60 s for a moment before its commit.
        for: 10s
        labels:
          # An alert without a severity would page.
          severity: info
