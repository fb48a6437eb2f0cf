"""The job queue in Redis, and the operations with which processes enqueue, claim, complete and summarize jobs.

To *post* a batch of jobs is to enqueue it.
"""
