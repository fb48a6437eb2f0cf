"""The API behind the Cluster page: workers, queues, failed jobs, latencies, and operator commands."""
