"""The pages that RubinTV has at the summit."""

SUMMIT_PAGES = ("lsstcam", "lsstcam_aos", "lsstcam_guider", "ra_performance", "tma", "auxtel", "allsky")
