"""The state that the processes, users and scripts share through Redis: jobs, control settings, requests and visits.

To *post* a batch of jobs or a request is to submit it.
"""
