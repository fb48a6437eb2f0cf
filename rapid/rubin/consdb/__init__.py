"""Write, read and compare the rows of ConsDB, the observatory's database of measurements per exposure."""
