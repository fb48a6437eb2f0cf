"""Work that the leading head does on demand for users and scripts: requests, including reprocessing campaigns."""
