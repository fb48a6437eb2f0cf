"""The state that the processes, users and scripts share through Redis: jobs, control settings, requests and visits.

*JobQueue* is the code's name for the job queue and this other shared state. To *post* a batch of jobs or a request is to
submit it.
"""
