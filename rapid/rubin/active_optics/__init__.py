"""Give our wavefronts to MTAOS, the system that corrects the telescope's optics."""
