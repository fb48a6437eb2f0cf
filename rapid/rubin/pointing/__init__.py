"""Give the observatory's script ``correct_pointing`` the pointing offsets."""
