"""The head role: it groups raws into exposures and enqueues their jobs.

A *batch* is all jobs of one pipeline on one exposure. An exposure or a raw is *enqueued* once its batches have been
submitted to the job queue. A detector is *settled* once it has a final state, with or without a result. To *gather* a
batch is to combine its detectors' results into a summary.
"""
