"""Answer the requests of OCPS, the service with which observing scripts start pipelines."""
