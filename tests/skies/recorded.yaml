allsky_lowell:
  000.fits.bz2: cannot_tell
  003.fits.bz2: cannot_tell
  005.fits.bz2: good
  007.fits.bz2: cannot_tell
  008.fits.bz2: good
  012.fits.bz2: cannot_tell
  014.fits.bz2: cannot_tell
  016.fits.bz2: good
amateur_clipped_sky:
  Kocab.fits: good
  as fractions: right
  cut into CCDs: right
  turned: right
  with a faint sky above a pedestal: right
  with a higher bias: right
  with few keys: right
  without the sky: right
amateur_colour:
  Light_1069.fits: good
  Light_1254.fits: good
amateur_defocused:
  ngc4535-autofocus1.fits: bad
amateur_faint_rings:
  M13_blue_0001.fits: cannot_tell
amateur_spectrum:
  Betelgeuse.fit: cannot_tell
arcsat_bright_star:
  43Bet_Com_z_20250602_033902.fits: good
  as fractions: right
  cut into CCDs: right
  turned: right
  with a faint sky above a pedestal: right
  with a higher bias: right
  with few keys: right
  without the sky: right
arcsat_narrow_band:
  Cats_Eye_Nebula_H-Alpha_20250601_070015.fits: usable
  as fractions: right
  cut into CCDs: right
  turned: right
  with a faint sky above a pedestal: right
  with a higher bias: right
  with few keys: right
  without the sky: right
arcsat_no_dark_yet:
  M13_sdss_r_20190503_084324.fits: good
  M13_sdss_r_20190503_085306.fits: good
  M13_sdss_r_20190503_091741.fits: good
  as fractions: right
  cut into CCDs: right
  turned: right
  with a faint sky above a pedestal: right
  with a higher bias: right
  with few keys: right
  without the sky: right
arcsat_stuck_airmass:
  XO1-b_z_20250602_041008.fits: good
  XO1-b_z_20250602_043233.fits: usable
  XO1-b_z_20250602_045253.fits: good
  XO1-b_z_20250602_045514.fits: good
  XO1-b_z_20250602_045623.fits: bad
  XO1-b_z_20250602_050433.fits: bad
  XO1-b_z_20250602_052140.fits: good
  XO1-b_z_20250602_054558.fits: good
  XO1-b_z_20250602_060822.fits: bad
  as fractions: right
  cut into CCDs: right
  turned: right
  with a faint sky above a pedestal: right
  with a higher bias: right
  with few keys: right
  without the sky: right
auxtel_donut:
  1579925613-16Pup_intra-0-1.fits: bad
barber_spectra:
  201102hg-16.fit: cannot_tell
  201103dark-01.fit: good
  201103dark-02.fit: good
  201103dark-03.fit: good
  201103dark-04.fit: good
  201103dark-05.fit: good
  201103hr8047-10.fit: cannot_tell
  201103hr8047-11.fit: cannot_tell
  201103hr8047-12.fit: cannot_tell
  201103hr8047-17.fit: cannot_tell
  201103hr8047-18.fit: cannot_tell
  201103hr8047-19.fit: cannot_tell
  201103ne-13.fit: cannot_tell
c8_focus_run:
  Target_LIGHT_7350_3s_BIN1_-15C_001_20190513_214817_006_W.FIT: bad
  Target_LIGHT_7550_3s_BIN1_-15C_001_20190513_214349_658_W.FIT: bad
  Target_LIGHT_7750_3s_BIN1_-15C_001_20190513_213926_557_W.FIT: bad
  Target_LIGHT_7975_0s_BIN1_-15C_001_20190513_213154_311_W.FIT: good
  Target_LIGHT_8000_0s_BIN1_-15C_001_20190513_213051_480_W.FIT: good
  Target_LIGHT_8025_0s_BIN1_-15C_001_20190513_212930_475_W.FIT: good
  Target_LIGHT_8025_0s_BIN1_-15C_001_20190513_213010_570_W.FIT: good
  Target_LIGHT_8150_3s_BIN1_-15C_001_20190513_212452_279_W.FIT: usable
  Target_LIGHT_8250_3s_BIN1_-15C_001_20190513_212242_426_W.FIT: bad
  Target_LIGHT_8400_3s_BIN1_-15C_001_20190513_211922_898_W.FIT: bad
  Target_LIGHT_8550_3s_BIN1_-15C_001_20190513_211510_449_W.FIT: bad
cafos_moonlit_cluster:
  uamA_0001.fits: good
  uamA_0002.fits: good
  uamA_0023.fits: good
  uamA_0024.fits: good
  uamA_0025.fits: good
  uamA_0026.fits: good
  uamA_0027.fits: good
  uamA_0028.fits: good
  uamA_0029.fits: good
  uamA_0030.fits: good
  uamA_0031.fits: usable
  uamA_0032.fits: usable
  uamA_0033.fits: usable
  uamA_0043.fits: good
  uamA_0048.fits: good
clea_focus_drift:
  ELE_04.FTS: usable
college_mars:
  1_Mars_120.FIT.gz: bad
  2_Mars_120.FIT.gz: bad
  3_Mars_120.FIT.gz: bad
  4_Mars_120.FIT.gz: bad
  5_Mars_120.FIT.gz: bad
  M42_30_1.FIT.gz: usable
  as fractions: right
  cut into CCDs: 'wrong: 1_Mars_120.FIT.gz'
  turned: right
  with a faint sky above a pedestal: right
  with a higher bias: right
  with few keys: right
  without the sky: right
collimation_donut:
  file.fits: bad
ctio_spectrum_binned:
  reduc_20170530_134_spectrogram.fits: good
ctio_spectrum_nebula:
  reduc_20170605_028_spectrogram.fits: good
ctio_spectrum_star:
  reduc_20170530_134_spectrogram.fits: good
ctio_spectrum_zeroth_order:
  reduc_20170530_134_spectrum.fits: bad
dunlap_gzipped_twins:
  30Urania-S001-R001-C001-r.fts: good
  AutoFlat-Dusk-r-Bin2-001.fts: good
  Dark-S001-R001-C001-B2.fts: good
  Dark-S001-R003-C003-B2.fts: good
  NGC7331-S001-R001-C001-r.fts: good
itelescope_no_stars:
  untracked.fits: usable
kmtnet_ctio_cloud:
  AST325-326-SN-20150928.1257.fits: bad
  AST325-326-SN-20150928.1271.fits: good
  AST325-326-SN-20150928.1417.fits: good
  AST325-326-SN-20151006.1042.fits: bad
  AST325-326-SN-20151006.1201.fits: bad
  AST325-326-SN-20151006.1340.fits: bad
  AST325-326-SN-20151006.2292.fits: good
  AST325-326-SN-20151006.2451.fits: bad
  AST325-326-SN-20151006.2604.fits: good
  AST325-326-SN-20151006.2743.fits: good
  AST325-326-SN-20151006.2882.fits: bad
  AST325-326-SN-20151006.3153.fits: bad
  as fractions: right
  cut into CCDs: 'wrong: AST325-326-SN-20151006.2604.fits, AST325-326-SN-20151006.2743.fits'
  turned: right
  with a faint sky above a pedestal: right
  with a higher bias: right
  with few keys: right
  without the sky: right
kmtnet_sso_seeing:
  AST325-326-SN-20150922.5444.fits: bad
  AST325-326-SN-20150922.6014.fits: bad
  AST325-326-SN-20150924.5611.fits: good
  AST325-326-SN-20150924.5806.fits: good
  AST325-326-SN-20150924.7465.fits: bad
  AST325-326-SN-20150930.5528.fits: good
  AST325-326-SN-20150930.5694.fits: bad
  AST325-326-SN-20150930.6514.fits: usable, should not say focus
  AST325-326-SN-20150930.6694.fits: bad
  AST325-326-SN-20150930.6875.fits: good
  AST325-326-SN-20150930.7229.fits: good
  as fractions: right
  cut into CCDs: right
  turned: right
  with a faint sky above a pedestal: right
  with a higher bias: right
  with few keys: right
  without the sky: right
kuiper_mount_jumps:
  niobeB.0112.fits: usable
  niobeB.0116.fits: good
  niobeB.0120.fits: usable
  niobeR.0012.fits: good
  niobeR.0016.fits: good
  niobeR.0020.fits: good
  niobeR.0028.fits: good
  niobeR.0036.fits: bad
  niobeR.0040.fits: good
  niobeR.0044.fits: good
  niobeR.0048.fits: good
  niobeR.0052.fits: good
  niobeR.0056.fits: good
  niobeR.0060.fits: bad
  niobeR.0064.fits: good
  niobeR.0068.fits: good
  niobeR.0072.fits: good
  niobeR.0076.fits: good
  niobeR.0080.fits: good
  niobeR.0084.fits: good
  niobeR.0088.fits: good
  niobeR.0092.fits: good
  niobeV.0100.fits: good
  niobeV.0104.fits: good
  niobeV.0108.fits: usable
  test.fits: good
lco_asteroid_trails:
  neoexchange_banzai_test_frame.fits.fz: good
lco_dark_u_sky:
  coj0m405-kb97-20170817-0382-e91.fits.fz: good
  coj0m405-kb97-20170819-0518-e91.fits.fz: usable
lco_lopsided_donuts:
  ogg0m404-kb82-20170815-1159-e91.fits.fz: usable
  ogg0m404-kb82-20170815-1162-e91.fits.fz: good
microobs_west_longitude:
  HATP-32171220020912.FITS: good
  HATP-32171220024512.FITS: good
  HATP-32171220031812.FITS: good
  HATP-32171220040012.FITS: good
  HATP-32171220043312.FITS: good
  HATP-32171220063012.FITS: bad
  HATP-32171220081212.FITS: good
  HATP-32171220083612.FITS: good
monash_globular_cluster:
  Bias_-4.82C_00001663.fit: good
  Bias_-4.82C_00001667.fit: good
  Bias_-4.82C_00001670.fit: good
  Bias_-4.82C_00001671.fit: good
  Bias_-4.82C_00001672.fit: good
  Bias_-4.82C_00001675.fit: good
  Bias_-4.82C_00001676.fit: good
  Bias_-4.82C_00001677.fit: good
  Bias_-4.82C_00001678.fit: good
  Bias_-4.82C_00001679.fit: good
  Bias_-4.82C_00001681.fit: good
  Bias_-4.82C_00001682.fit: good
  Bias_-4.82C_00001683.fit: good
  Bias_-4.82C_00001684.fit: good
  Bias_-4.82C_00001688.fit: good
  Bias_-4.82C_00001691.fit: good
  Bias_-4.82C_00001692.fit: good
  Bias_-4.82C_00001722.fit: good
  Bias_-4.82C_00001723.fit: good
  Bias_-4.82C_00001724.fit: good
  Bias_-4.82C_00001725.fit: good
  Bias_-4.82C_00001726.fit: good
  Bias_-4.82C_00001727.fit: good
  Bias_-4.82C_00001728.fit: good
  Bias_-4.82C_00001729.fit: good
  Bias_-4.82C_00001730.fit: good
  Bias_-4.82C_00001731.fit: good
  Dark_600.000secs_-5.23C_00002340.fit: good
  Dark_600.000secs_-5.23C_00002341.fit: good
  Dark_600.000secs_-5.23C_00002342.fit: good
  Dark_600.000secs_-5.23C_00002345.fit: good
  Dark_600.000secs_-5.23C_00002346.fit: good
  Dark_600.000secs_-5.23C_00002347.fit: good
  Dark_600.000secs_-5.23C_00002349.fit: good
  Dark_600.000secs_-5.23C_00002351.fit: good
  Dark_600.000secs_-5.23C_00002353.fit: good
  Dark_600.000secs_-5.23C_00002354.fit: good
  Dark_600.000secs_-5.23C_00002355.fit: good
  Dark_600.000secs_-5.23C_00002359.fit: good
  Dark_600.000secs_-5.23C_00002360.fit: good
  Dark_600.000secs_-5.23C_00002365.fit: good
  Dark_600.000secs_-5.23C_00002367.fit: good
  Dark_600.000secs_-5.23C_00002368.fit: good
  Dark_600.000secs_-5.23C_00002369.fit: good
  Dark_600.000secs_-5.23C_00002371.fit: good
  Dark_600.000secs_-5.23C_00002377.fit: good
  Dark_600.000secs_-5.23C_00002380.fit: good
  Flat_B_4.000secs_00001397.fit: good
  Flat_B_4.000secs_00001398.fit: good
  Flat_B_4.000secs_00001399.fit: good
  Flat_B_4.000secs_00001400.fit: good
  Flat_B_4.000secs_00001401.fit: good
  Flat_R_4.000secs_00001427.fit: good
  Flat_R_4.000secs_00001428.fit: good
  Flat_R_4.000secs_00001429.fit: good
  Flat_R_4.000secs_00001430.fit: good
  Flat_R_4.000secs_00001431.fit: good
  Flat_V_4.000secs_00001413.fit: good
  Flat_V_4.000secs_00001414.fit: good
  Flat_V_4.000secs_00001415.fit: good
  Flat_V_4.000secs_00001416.fit: good
  Flat_V_4.000secs_00001417.fit: good
  NGC_3201_B_30.000secs_00000472.fit: good
  NGC_3201_B_30.000secs_00001305.fit: good
  NGC_3201_B_30.000secs_00001306.fit: good
  NGC_3201_B_5.000secs_00000458.fit: good
  NGC_3201_B_5.000secs_00000459.fit: good
  NGC_3201_B_5.000secs_00000460.fit: cannot_tell
  NGC_3201_B_5.000secs_00001292.fit: good
  NGC_3201_B_5.000secs_00001293.fit: good
  NGC_3201_B_5.000secs_00001294.fit: good
  NGC_3201_B_60.000secs_00001605.fit: good
  NGC_3201_B_60.000secs_00001606.fit: good
  NGC_3201_B_60.000secs_00001607.fit: good
  NGC_3201_B_60.000secs_00001608.fit: good
  NGC_3201_B_60.000secs_00001610.fit: good
  NGC_3201_B_60.000secs_00001613.fit: good
  NGC_3201_B_60.000secs_00001644.fit: good
  NGC_3201_B_60.000secs_00001649.fit: good
  NGC_3201_B_60.000secs_00001650.fit: good
  NGC_3201_B_60.000secs_00001651.fit: good
  NGC_3201_B_60.000secs_00001652.fit: good
  NGC_3201_B_60.000secs_00001653.fit: good
  NGC_3201_I_30.000secs_00000479.fit: good
  NGC_3201_I_30.000secs_00001313.fit: good
  NGC_3201_I_30.000secs_00001315.fit: good
  NGC_3201_I_5.000secs_00000467.fit: good
  NGC_3201_I_5.000secs_00000468.fit: good
  NGC_3201_I_5.000secs_00000469.fit: good
  NGC_3201_I_5.000secs_00001301.fit: good
  NGC_3201_I_5.000secs_00001302.fit: good
  NGC_3201_I_5.000secs_00001303.fit: good
  NGC_3201_I_60.000secs_00001581.fit: good
  NGC_3201_I_60.000secs_00001585.fit: good
  NGC_3201_I_60.000secs_00001586.fit: good
  NGC_3201_I_60.000secs_00001587.fit: good
  NGC_3201_I_60.000secs_00001588.fit: good
  NGC_3201_I_60.000secs_00001589.fit: good
  NGC_3201_I_60.000secs_00001590.fit: good
  NGC_3201_I_60.000secs_00001591.fit: good
  NGC_3201_I_60.000secs_00001592.fit: good
  NGC_3201_I_60.000secs_00001593.fit: good
  NGC_3201_I_60.000secs_00001615.fit: good
  NGC_3201_I_60.000secs_00001616.fit: good
  NGC_3201_I_60.000secs_00001617.fit: good
  NGC_3201_I_60.000secs_00001618.fit: good
  NGC_3201_I_60.000secs_00001619.fit: good
  NGC_3201_I_60.000secs_00001622.fit: good
  NGC_3201_I_60.000secs_00001623.fit: good
  NGC_3201_R_30.000secs_00001310.fit: good
  NGC_3201_R_30.000secs_00001312.fit: good
  NGC_3201_R_5.000secs_00000464.fit: good
  NGC_3201_R_5.000secs_00000465.fit: good
  NGC_3201_R_5.000secs_00000466.fit: good
  NGC_3201_R_5.000secs_00001298.fit: good
  NGC_3201_R_5.000secs_00001299.fit: good
  NGC_3201_R_5.000secs_00001300.fit: good
  NGC_3201_R_60.000secs_00001563.fit: good
  NGC_3201_R_60.000secs_00001564.fit: good
  NGC_3201_R_60.000secs_00001565.fit: good
  NGC_3201_R_60.000secs_00001566.fit: good
  NGC_3201_R_60.000secs_00001567.fit: good
  NGC_3201_R_60.000secs_00001568.fit: good
  NGC_3201_R_60.000secs_00001569.fit: good
  NGC_3201_R_60.000secs_00001570.fit: good
  NGC_3201_R_60.000secs_00001571.fit: good
  NGC_3201_R_60.000secs_00001624.fit: good
  NGC_3201_R_60.000secs_00001625.fit: good
  NGC_3201_R_60.000secs_00001626.fit: good
  NGC_3201_R_60.000secs_00001627.fit: good
  NGC_3201_R_60.000secs_00001629.fit: good
  NGC_3201_R_60.000secs_00001630.fit: good
  NGC_3201_R_60.000secs_00001631.fit: good
  NGC_3201_R_60.000secs_00001632.fit: good
  NGC_3201_R_60.000secs_00001633.fit: good
  NGC_3201_V_30.000secs_00000473.fit: good
  NGC_3201_V_30.000secs_00000475.fit: good
  NGC_3201_V_30.000secs_00001308.fit: good
  NGC_3201_V_5.000secs_00000461.fit: good
  NGC_3201_V_5.000secs_00000462.fit: good
  NGC_3201_V_5.000secs_00000463.fit: good
  NGC_3201_V_5.000secs_00001295.fit: good
  NGC_3201_V_5.000secs_00001296.fit: good
  NGC_3201_V_5.000secs_00001297.fit: good
  NGC_3201_V_60.000secs_00001594.fit: good
  NGC_3201_V_60.000secs_00001595.fit: good
  NGC_3201_V_60.000secs_00001596.fit: good
  NGC_3201_V_60.000secs_00001597.fit: good
  NGC_3201_V_60.000secs_00001599.fit: good
  NGC_3201_V_60.000secs_00001600.fit: good
  NGC_3201_V_60.000secs_00001603.fit: good
  NGC_3201_V_60.000secs_00001635.fit: good
  NGC_3201_V_60.000secs_00001636.fit: good
  NGC_3201_V_60.000secs_00001637.fit: good
  NGC_3201_V_60.000secs_00001638.fit: good
  NGC_3201_V_60.000secs_00001639.fit: good
  NGC_3201_V_60.000secs_00001643.fit: good
  as fractions: right
  cut into CCDs: right
  turned: right
  with a faint sky above a pedestal: right
  with a higher bias: right
  with few keys: right
  without the sky: right
mro_soft_seeing:
  neoexchange_mro_test_frame.fits: good
neossat_dawn:
  NEOS_SCI_2023311005808.fits: good
  NEOS_SCI_2023311010022.fits: usable
  NEOS_SCI_2023311010236.fits: good
  NEOS_SCI_2023311011600.fits: usable
  NEOS_SCI_2023311011814.fits: usable
  NEOS_SCI_2023311012028.fits: bad
  NEOS_SCI_2023311012242.fits: bad
  NEOS_SCI_2023311012456.fits: bad
nickel_dome_and_sky_flats:
  d1071.fits: good
  d1072.fits: good
  d1073.fits: good
  d1074.fits: good
  d1075.fits: good
  d1076.fits: good
  d1077.fits: good
  d1078.fits: good
  d1079.fits: good
  d1080.fits: good
  d1081.fits: good
  d1082.fits: good
  d1083.fits: good
  d1084.fits: good
  d1085.fits: good
  d1142.fits: good
  d1143.fits: good
  d1144.fits: good
  d1145.fits: usable
  d1146.fits: usable
nickel_flat_typed_object:
  d3009.fits: good
nickel_galaxy_and_m13:
  d1052.fits: good
  d1059.fits: good
nickel_light_missing:
  d2099.fits: good
  d3094.fits: bad
  d3098.fits: usable
nickel_open_cluster:
  d3162.fits: good
nickel_saturated_flat:
  flat01.fits: good
  flat02.fits: bad
nickel_standard_field:
  d3168.fits: good
  d3169.fits: good
night_arcsat_astigmatic:
  IC4665_halpha_20190502_073750.fits: bad
  IC4665_sdss_g_20190502_073043.fits: bad
  IC4665_sdss_g_20190502_074659.fits: bad
  IC4665_sdss_g_20190502_075046.fits: bad
  IC4665_sdss_i_20190502_080827.fits: bad
  IC4665_sdss_r_20190502_075935.fits: bad
  IC4665_sdss_z_20190502_081146.fits: bad
  M 81_sdss_g_20190501_062204.fits: good
  M 81_sdss_i_20190501_062650.fits: good
  M 81_sdss_r_20190501_061120.fits: good
  M 81_sdss_r_20190501_061629.fits: good
  M105_sdss_i_20190502_033916.fits: good
  M105_sdss_r_20190502_030800.fits: good
  M3_halpha_20190501_092948.fits: usable
  M3_sdss_g_20190501_085824.fits: usable
  M3_sdss_i_20190501_090302.fits: usable
  M3_sdss_r_20190501_085154.fits: bad
  M3_sdss_r_20190501_091345.fits: bad
  M3_sdss_z_20190501_090826.fits: bad
  M51_sdss_g_20190501_081040.fits: good
  M51_sdss_i_20190501_081609.fits: good
  M53_sdss_g_20190502_065218.fits: bad
  M53_sdss_i_20190502_065727.fits: bad
  M53_sdss_r_20190502_062526.fits: usable
  M53_sdss_z_20190502_070314.fits: bad
  M82_sdss_g_20190502_052242.fits: good
  M82_sdss_i_20190502_052656.fits: good
  M82_sdss_r_20190501_050012.fits: good
  M82_sdss_r_20190502_045222.fits: good
  M82_sdss_r_20190502_051625.fits: good
  M87_halpha_20190502_054733.fits: good, should say streak
  M87_sdss_i_20190502_060400.fits: good
  M87_sdss_r_20190502_054039.fits: bad
  M87_sdss_z_20190502_060909.fits: bad
  M89_sdss_g_20190502_041523.fits: good, wrong FWHM
  M89_sdss_i_20190502_042135.fits: good
  NGC 2841_halpha_20190501_055307.fits: good
  NGC 2841_sdss_g_20190501_053223.fits: good
  NGC 2841_sdss_r_20190501_051308.fits: good
  NGC 2841_sdss_r_20190501_051735.fits: good
  NGC 2841_sdss_r_20190501_053716.fits: good
  NGC 2841_sdss_u_20190501_060138.fits: good
  NGC 2841_sdss_z_20190501_054751.fits: good
  NGC 3310_halpha_20190501_074024.fits: bad
  NGC 3310_sdss_g_20190501_070853.fits: good
  NGC 3310_sdss_i_20190501_071415.fits: good
  NGC 3310_sdss_r_20190501_072445.fits: good
  NGC6791_halpha_20190502_082011.fits: bad
  NGC6791_sdss_g_20190502_081732.fits: usable
  NGC6791_sdss_i_20190502_083434.fits: bad
  NGC6791_sdss_r_20190502_083041.fits: usable
  NGC6791_sdss_u_20190502_082519.fits: usable
  NGC6791_sdss_z_20190502_083732.fits: bad
  alerts: 0 too many
  as fractions: right
  cut into CCDs: right
  turned: right
  with a faint sky above a pedestal: right
  with a higher bias: right
  with few keys: right
  without the sky: right
night_etscorn_moon:
  1999_LO28_RAW_SET1LIGHT00000002.REDUCED.FIT: good
  1999_LO28_RAW_SET1LIGHT00000003.REDUCED.FIT: good
  1999_LO28_RAW_SET1LIGHT00000005.REDUCED.FIT: good
  1999_LO28_RAW_SET2LIGHT00000001.REDUCED.FIT: good
  1999_LO28_RAW_SET2LIGHT00000003.REDUCED.FIT: bad
  1999_LO28_RAW_SET2LIGHT00000005.REDUCED.FIT: bad
  1999_LO28_RAW_SET2LIGHT00000007.REDUCED.FIT: bad
  1999_LO28_RAW_SET3LIGHT00000002.REDUCED.FIT: good
  1999_LO28_RAW_SET3LIGHT00000003.REDUCED.FIT: good
  1999_LO28_RAW_SET3LIGHT00000005.REDUCED.FIT: usable
  1999_LO28_RAW_SET3LIGHT00000007.REDUCED.FIT: good
  alerts: 0 too many
  as fractions: right
  cut into CCDs: right
  turned: right
  with a faint sky above a pedestal: right
  with a higher bias: right
  with few keys: right
  without the sky: right
night_focus_sweep:
  alerts: 0 too many
  as fractions: right
  cut into CCDs: right
  focus_test_570.fit: bad, should lead with focus|wide, should say focus
  focus_test_573.fit: bad
  focus_test_576.fit: bad
  focus_test_579.fit: bad
  focus_test_582.fit: bad
  focus_test_585.fit: bad
  focus_test_588.fit: bad
  focus_test_591.fit: bad
  focus_test_600.fit: good
  focus_test_602.fit: good
  focus_test_603.fit: good
  focus_test_604.fit: good
  focus_test_606.fit: usable
  focus_test_615.fit: bad
  focus_test_618.fit: bad
  focus_test_621.fit: bad
  focus_test_624.fit: bad
  focus_test_627.fit: bad
  focus_test_630.fit: bad
  turned: right
  with a faint sky above a pedestal: right
  with a higher bias: right
  with few keys: right
  without the sky: right
night_gj3470:
  AF770685.fits: bad
  AF770733.fits: bad
  AF770925.fits: good
  AF770973.fits: good
  AF771021.fits: good
  AF771069.fits: good
  AF771117.fits: good
  AF771165.fits: good
  AF771213.fits: good
  AF771261.fits: good
  AF771309.fits: good
  AF771357.fits: good
  AF771405.fits: good
  AF771453.fits: good
  AF771501.fits: good
  AF771549.fits: good
  AF771597.fits: good
  AF771645.fits: good
  AF771693.fits: good
  AF771741.fits: good
  AF771789.fits: good
  AF771837.fits: good
  AF771885.fits: good
  AF771933.fits: good
  AF772125.fits: good
  AF772173.fits: good
  alerts: 0 too many
  as fractions: right
  cut into CCDs: right
  turned: right
  with a faint sky above a pedestal: right
  with a higher bias: right
  with few keys: right
  without the sky: right
night_hatp32:
  HATP-32171220013343.FITS: usable
  HATP-32171220013612.FITS: good
  HATP-32171220013912.FITS: good
  HATP-32171220014512.FITS: good
  HATP-32171220014812.FITS: good
  HATP-32171220015112.FITS: good
  HATP-32171220015412.FITS: good
  HATP-32171220020012.FITS: good
  HATP-32171220020312.FITS: good
  HATP-32171220020912.FITS: good
  HATP-32171220021512.FITS: good
  HATP-32171220021812.FITS: good
  HATP-32171220022112.FITS: good
  HATP-32171220023012.FITS: good
  HATP-32171220023312.FITS: good
  HATP-32171220023612.FITS: good
  HATP-32171220023912.FITS: usable
  HATP-32171220024512.FITS: good
  HATP-32171220024812.FITS: good
  HATP-32171220025112.FITS: good
  HATP-32171220025412.FITS: bad
  HATP-32171220025712.FITS: good
  HATP-32171220030012.FITS: good
  HATP-32171220030312.FITS: good
  HATP-32171220031212.FITS: good
  HATP-32171220031512.FITS: good
  HATP-32171220031812.FITS: good
  HATP-32171220032112.FITS: good
  HATP-32171220032412.FITS: usable
  HATP-32171220032712.FITS: bad
  HATP-32171220033012.FITS: good
  HATP-32171220033312.FITS: good
  HATP-32171220033612.FITS: good
  HATP-32171220034212.FITS: bad
  HATP-32171220034512.FITS: good
  HATP-32171220034812.FITS: good
  HATP-32171220035112.FITS: good
  HATP-32171220035412.FITS: bad
  HATP-32171220040012.FITS: good
  HATP-32171220040312.FITS: good
  HATP-32171220040912.FITS: good
  HATP-32171220041512.FITS: good
  HATP-32171220042712.FITS: good
  HATP-32171220043012.FITS: good
  HATP-32171220043312.FITS: good
  HATP-32171220043612.FITS: good
  HATP-32171220043912.FITS: usable
  HATP-32171220044212.FITS: good
  HATP-32171220044512.FITS: good
  HATP-32171220044812.FITS: good
  HATP-32171220045412.FITS: bad
  HATP-32171220045715.FITS: good
  HATP-32171220050012.FITS: good
  HATP-32171220050312.FITS: good
  HATP-32171220050612.FITS: bad
  HATP-32171220051212.FITS: good
  HATP-32171220051512.FITS: good
  HATP-32171220052112.FITS: good
  HATP-32171220052415.FITS: good
  HATP-32171220052712.FITS: good
  HATP-32171220053012.FITS: good
  HATP-32171220053312.FITS: usable
  HATP-32171220053912.FITS: good
  HATP-32171220054512.FITS: good
  HATP-32171220055112.FITS: good
  HATP-32171220055412.FITS: good
  HATP-32171220060012.FITS: good
  HATP-32171220060612.FITS: good
  HATP-32171220061812.FITS: bad
  HATP-32171220062112.FITS: good
  HATP-32171220062412.FITS: good
  HATP-32171220063012.FITS: bad
  HATP-32171220063312.FITS: good
  HATP-32171220063612.FITS: good
  HATP-32171220064512.FITS: bad
  HATP-32171220064812.FITS: good
  HATP-32171220070312.FITS: good
  HATP-32171220071212.FITS: usable
  HATP-32171220071512.FITS: good
  HATP-32171220071812.FITS: good
  HATP-32171220072112.FITS: good
  HATP-32171220072412.FITS: bad
  HATP-32171220073012.FITS: good
  HATP-32171220073612.FITS: good
  HATP-32171220073912.FITS: usable
  HATP-32171220074212.FITS: good
  HATP-32171220074512.FITS: good
  HATP-32171220074812.FITS: good
  HATP-32171220075412.FITS: good
  HATP-32171220075712.FITS: good
  HATP-32171220080012.FITS: good
  HATP-32171220080312.FITS: good
  HATP-32171220080612.FITS: bad
  HATP-32171220080912.FITS: good
  HATP-32171220081212.FITS: good
  HATP-32171220081512.FITS: good
  HATP-32171220081812.FITS: good
  HATP-32171220082112.FITS: usable
  HATP-32171220082412.FITS: good
  HATP-32171220082712.FITS: good
  HATP-32171220083012.FITS: good
  HATP-32171220083312.FITS: good
  HATP-32171220083612.FITS: good
  alerts: 0 too many
night_hd189733:
  CCD Image 102.fit: usable
  CCD Image 114.fit: usable
  CCD Image 126.fit: usable
  CCD Image 138.fit: usable
  CCD Image 150.fit: usable
  CCD Image 162.fit: usable
  CCD Image 174.fit: usable
  CCD Image 186.fit: usable
  CCD Image 198.fit: usable
  CCD Image 210.fit: usable
  CCD Image 222.fit: usable
  CCD Image 234.fit: usable
  CCD Image 246.fit: usable
  CCD Image 258.fit: usable
  CCD Image 270.fit: usable
  CCD Image 294.fit: usable
  CCD Image 306.fit: usable
  CCD Image 318.fit: usable
  CCD Image 426.fit: bad
  CCD Image 438.fit: bad
  CCD Image 450.fit: bad
  CCD Image 462.fit: bad
  CCD Image 474.fit: bad
  CCD Image 486.fit: bad
  CCD Image 498.fit: bad
  CCD Image 510.fit: bad
  CCD Image 522.fit: bad
  CCD Image 534.fit: bad
  CCD Image 558.fit: bad
  CCD Image 618.fit: bad
  CCD Image 630.fit: bad
  CCD Image 642.fit: bad
  CCD Image 654.fit: bad
  CCD Image 666.fit: bad
  CCD Image 678.fit: bad
  CCD Image 690.fit: bad
  CCD Image 702.fit: bad
  CCD Image 714.fit: bad
  CCD Image 726.fit: bad
  CCD Image 738.fit: bad
  CCD Image 750.fit: bad
  CCD Image 762.fit: bad
  CCD Image 774.fit: bad
  CCD Image 786.fit: bad
  CCD Image 798.fit: bad
  CCD Image 810.fit: bad
  CCD Image 822.fit: bad
  CCD Image 834.fit: bad
  CCD Image 846.fit: bad
  CCD Image 858.fit: bad
  CCD Image 870.fit: bad
  CCD Image 882.fit: bad
  CCD Image 894.fit: bad
  alerts: 0 too many
  as fractions: right
  cut into CCDs: 'wrong: CCD Image 426.fit'
  turned: right
  with a faint sky above a pedestal: right
  with a higher bias: right
  with few keys: right
  without the sky: right
night_leitner_tracking_stops:
  2019hsw_VB00000375.fit: good
  2019hsw_VB00000376.fit: bad
  2019hsw_VB00000377.fit: bad
  2019hsw_VB00000380.fit: good
  2019hsw_VB00000381.fit: good
  2019hsw_VB00000382.fit: good
  2019hsw_VB00000383.fit: good
  2019hsw_VB00000384.fit: good
  2019hsw_VB00000385.fit: good
  2019hsw_VB00000386.fit: good
  2019hsw_VB00000387.fit: good
  2019hsw_VB00000388.fit: good
  2019hsw_VV00000360.fit: good
  2019hsw_VV00000361.fit: good
  2019hsw_VV00000362.fit: good
  2019hsw_VV00000363.fit: good
  2019hsw_VV00000364.fit: bad
  2019hsw_VV00000365.fit: bad
  2019hsw_VV00000366.fit: bad
  2019hsw_VV00000367.fit: bad
  2019hsw_VV00000368.fit: bad
  2019hsw_VV00000369.fit: bad
  2019hsw_VV00000370.fit: bad
  2019hsw_VV00000371.fit: bad
  2019hsw_VV00000372.fit: bad
  2019hsw_VV00000373.fit: bad
  alerts: 0 too many
  sn2019ieeEntered_Coordinates_B00000325.fit: good
  sn2019ieeEntered_Coordinates_B00000326.fit: bad
  sn2019ieeEntered_Coordinates_B00000327.fit: bad
  sn2019ieeEntered_Coordinates_B00000328.fit: bad
  sn2019ieeEntered_Coordinates_B00000331.fit: usable
  sn2019ieeEntered_Coordinates_B00000332.fit: good
  sn2019ieeEntered_Coordinates_B00000333.fit: good
  sn2019ieeEntered_Coordinates_B00000334.fit: good
  sn2019ieeEntered_Coordinates_B00000335.fit: good
  sn2019ieeEntered_Coordinates_R00000311.fit: good
  sn2019ieeEntered_Coordinates_R00000312.fit: good
  sn2019ieeEntered_Coordinates_R00000313.fit: good
  sn2019ieeEntered_Coordinates_R00000314.fit: good
  sn2019ieeEntered_Coordinates_R00000315.fit: good
  sn2019ieeEntered_Coordinates_R00000316.fit: good
  sn2019ieeEntered_Coordinates_R00000317.fit: good
  sn2019ieeEntered_Coordinates_R00000318.fit: good
  sn2019ieeEntered_Coordinates_V00000304.fit: good
  sn2019ieeEntered_Coordinates_V00000305.fit: good
  sn2019ieeEntered_Coordinates_V00000306.fit: good
  sn2019ieeEntered_Coordinates_V00000307.fit: good
  sn2019ieeEntered_Coordinates_V00000308.fit: good
  sn2019ieeEntered_Coordinates_V00000320.fit: good
  sn2019ieeEntered_Coordinates_V00000321.fit: good
  sn2019ieeEntered_Coordinates_V00000324.fit: good
night_microobs_from_daylight:
  Dark-B-100912041522.FITS.gz: good
  Dark-B-100912041814.FITS.gz: good
  MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912005856.FITS.gz: bad
  MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912010037.FITS.gz: bad
  MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912010314.FITS.gz: bad
  MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912010614.FITS.gz: bad
  MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912010914.FITS.gz: bad
  MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912011214.FITS.gz: bad
  MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912011514.FITS.gz: bad
  MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912011814.FITS.gz: bad
  MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912012114.FITS.gz: bad
  MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912012414.FITS.gz: bad
  MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912012714.FITS.gz: bad
  MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912013014.FITS.gz: bad
  MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912013314.FITS.gz: bad
  MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912013614.FITS.gz: bad
  MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912013914.FITS.gz: bad
  MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912014214.FITS.gz: bad
  MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912014514.FITS.gz: bad
  MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912014814.FITS.gz: bad
  MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912015114.FITS.gz: bad
  MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912015414.FITS.gz: bad
  MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912015714.FITS.gz: bad
  MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912020014.FITS.gz: bad
  MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912020314.FITS.gz: bad
  MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912020614.FITS.gz: bad
  MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912020914.FITS.gz: bad
  MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912021214.FITS.gz: bad
  MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912022414.FITS.gz: good
  MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912022714.FITS.gz: good
  MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912023014.FITS.gz: good
  MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912023313.FITS.gz: good
  MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912023614.FITS.gz: good
  MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912023914.FITS.gz: good
  MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912024214.FITS.gz: good
  MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912024514.FITS.gz: good
  MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912024813.FITS.gz: good
  MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912025114.FITS.gz: good
  MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912025414.FITS.gz: good
  MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912025714.FITS.gz: good
  MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912030014.FITS.gz: good
  MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912030314.FITS.gz: good
  MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912030614.FITS.gz: good
  MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912030914.FITS.gz: good
  MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912031214.FITS.gz: good
  MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912031514.FITS.gz: good
  MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912031813.FITS.gz: good
  MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912032114.FITS.gz: good
  MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912032414.FITS.gz: good
  MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912032714.FITS.gz: good
  MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912033014.FITS.gz: good
  MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912033314.FITS.gz: good
  MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912033614.FITS.gz: good
  MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912033914.FITS.gz: good
  MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912034214.FITS.gz: good
  MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912034514.FITS.gz: good
  MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912035114.FITS.gz: good
  MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912035414.FITS.gz: good
  MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912035713.FITS.gz: good
  MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912040014.FITS.gz: good
  MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912040314.FITS.gz: good
  MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912040614.FITS.gz: good
  MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912040914.FITS.gz: good
  MOBS_Ben_TRES-3_2010-09-11T17_58_56.459-0700_8ae0d13e826e2d2f22d1adc395dbd2a9_TRES-3100912041214.FITS.gz: good
  alerts: 0 too many
night_microobs_moonlit_cloud:
  MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720062114.FITS.gz: bad
  MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720062412.FITS.gz: bad
  MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720062712.FITS.gz: bad
  MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720063012.FITS.gz: bad
  MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720063312.FITS.gz: bad
  MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720063612.FITS.gz: bad
  MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720063912.FITS.gz: bad
  MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720064812.FITS.gz: bad
  MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720065112.FITS.gz: bad
  MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720065412.FITS.gz: bad
  MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720065712.FITS.gz: bad
  MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720070012.FITS.gz: bad
  MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720070312.FITS.gz: bad
  MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720070612.FITS.gz: bad
  MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720070912.FITS.gz: bad
  MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720071212.FITS.gz: bad
  MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720071512.FITS.gz: bad
  MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720071812.FITS.gz: bad
  MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720072112.FITS.gz: bad
  MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720072412.FITS.gz: bad
  MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720072713.FITS.gz: bad
  MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720073012.FITS.gz: bad
  MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720073312.FITS.gz: bad
  MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720073612.FITS.gz: bad
  MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720073912.FITS.gz: bad
  MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720074212.FITS.gz: bad
  MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720074512.FITS.gz: bad
  MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720074812.FITS.gz: bad
  MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720075112.FITS.gz: bad
  MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720075412.FITS.gz: bad
  MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720075712.FITS.gz: bad
  MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720080012.FITS.gz: bad
  MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720080312.FITS.gz: bad
  MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720080612.FITS.gz: bad
  MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720080912.FITS.gz: bad
  MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720081212.FITS.gz: bad
  MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720081512.FITS.gz: bad
  MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720081812.FITS.gz: bad
  MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720082112.FITS.gz: bad
  MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720082412.FITS.gz: bad
  MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720082712.FITS.gz: bad
  MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720083012.FITS.gz: bad
  MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720083312.FITS.gz: bad
  MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720083612.FITS.gz: good
  MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720083912.FITS.gz: good
  MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720084512.FITS.gz: good
  MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720085112.FITS.gz: bad
  MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720085412.FITS.gz: good
  MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720085712.FITS.gz: bad
  MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720090012.FITS.gz: good
  MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720090312.FITS.gz: good
  MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720090913.FITS.gz: good
  MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720091212.FITS.gz: good
  MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720091513.FITS.gz: bad
  MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720091812.FITS.gz: good
  MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720092412.FITS.gz: bad
  MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720092712.FITS.gz: bad
  MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720093012.FITS.gz: usable
  MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720093312.FITS.gz: bad
  MOBS_Cecilia_TRES-3_2016-07-19T23_19_36.183-0700_59db8aa1d284799a7230836784c54da2_TRES-3160720093612.FITS.gz: bad
  alerts: 0 too many
  as fractions: right
  cut into CCDs: right
  turned: right
  with a faint sky above a pedestal: right
  with a higher bias: right
  with few keys: right
  without the sky: right
night_microobs_overcast:
  Dark-C-240713074306.FITS: good
  Dark-C-240713074515.FITS: good
  Dark-C-240714100634.FITS: good
  Dark-C-240714100915.FITS: good
  WASP-52240714061306.FITS: bad
  WASP-52240714061515.FITS: bad
  WASP-52240714061815.FITS: bad
  WASP-52240714062115.FITS: bad
  WASP-52240714062415.FITS: bad
  WASP-52240714062715.FITS: bad
  WASP-52240714063016.FITS: bad
  WASP-52240714063315.FITS: bad
  WASP-52240714063615.FITS: bad
  WASP-52240714063915.FITS: bad
  WASP-52240714064215.FITS: bad
  WASP-52240714064515.FITS: bad
  WASP-52240714064815.FITS: bad
  WASP-52240714065115.FITS: bad
  WASP-52240714065415.FITS: bad
  WASP-52240714065716.FITS: bad
  WASP-52240714070015.FITS: bad
  WASP-52240714070315.FITS: bad
  WASP-52240714070616.FITS: bad
  WASP-52240714070915.FITS: bad
  WASP-52240714071215.FITS: bad
  WASP-52240714071515.FITS: bad
  WASP-52240714071815.FITS: bad
  WASP-52240714072115.FITS: bad
  WASP-52240714072416.FITS: bad
  WASP-52240714072715.FITS: bad
  WASP-52240714073015.FITS: bad
  WASP-52240714073316.FITS: bad
  WASP-52240714073615.FITS: bad
  WASP-52240714073915.FITS: bad
  WASP-52240714074215.FITS: bad
  WASP-52240714074515.FITS: bad
  WASP-52240714074815.FITS: bad
  WASP-52240714075115.FITS: bad
  WASP-52240714075415.FITS: bad
  WASP-52240714075715.FITS: bad
  WASP-52240714080015.FITS: bad
  WASP-52240714080316.FITS: bad
  WASP-52240714080615.FITS: bad
  WASP-52240714080915.FITS: bad
  WASP-52240714081215.FITS: bad
  WASP-52240714081515.FITS: bad
  WASP-52240714081816.FITS: bad
  WASP-52240714082115.FITS: bad
  WASP-52240714082415.FITS: bad
  WASP-52240714082715.FITS: bad
  WASP-52240714083015.FITS: bad
  WASP-52240714083315.FITS: bad
  WASP-52240714083615.FITS: bad
  WASP-52240714083915.FITS: bad
  WASP-52240714084215.FITS: bad
  WASP-52240714084515.FITS: bad
  WASP-52240714084815.FITS: bad
  WASP-52240714085115.FITS: bad
  WASP-52240714085415.FITS: bad
  WASP-52240714085715.FITS: bad
  WASP-52240714090016.FITS: bad
  WASP-52240714090315.FITS: bad
  WASP-52240714090615.FITS: bad
  WASP-52240714090915.FITS: bad
  WASP-52240714091215.FITS: bad
  WASP-52240714091515.FITS: bad
  WASP-52240714091815_1.fits: bad
  WASP-52240714092116.FITS: bad
  WASP-52240714092415.FITS: bad
  WASP-52240714092715.FITS: bad
  WASP-52240714093016.FITS: bad
  WASP-52240714093315.FITS: bad
  WASP-52240714093615.FITS: bad
  WASP-52240714093915.FITS: bad
  WASP-52240714094215.FITS: bad
  WASP-52240714100315.FITS: good
  alerts: 0 too many
night_neossat:
  NEOS_SCI_2022001030508.fits: good
  NEOS_SCI_2022001030535.fits: good
  NEOS_SCI_2022001030602.fits: good
  NEOS_SCI_2022001030629.fits: good
  NEOS_SCI_2022001030656.fits: good
  NEOS_SCI_2022001030723.fits: good
  NEOS_SCI_2022001030750.fits: good
  NEOS_SCI_2022001030817.fits: good
  NEOS_SCI_2022001030844.fits: good
  NEOS_SCI_2022001030911.fits: good
  NEOS_SCI_2022001030938.fits: good
  NEOS_SCI_2022001031005.fits: good
  NEOS_SCI_2022001031032.fits: good
  NEOS_SCI_2022001031059.fits: good
  NEOS_SCI_2022001031126.fits: good
  NEOS_SCI_2022001031153.fits: good
  NEOS_SCI_2022001031220.fits: good
  NEOS_SCI_2022001031247.fits: good
  NEOS_SCI_2022001031314.fits: good
  NEOS_SCI_2022001031341.fits: good
  NEOS_SCI_2022001031408.fits: good
  NEOS_SCI_2022001031435.fits: good
  NEOS_SCI_2022001031502.fits: good
  NEOS_SCI_2022001031529.fits: good
  NEOS_SCI_2022001031556.fits: good
  NEOS_SCI_2022001031623.fits: good
  NEOS_SCI_2022001031650.fits: good
  NEOS_SCI_2022001031717.fits: good
  NEOS_SCI_2022001031744.fits: good
  NEOS_SCI_2022001031811.fits: good
  NEOS_SCI_2022001031838.fits: good
  NEOS_SCI_2022001031905.fits: good
  NEOS_SCI_2022001031932.fits: good
  NEOS_SCI_2022001031959.fits: usable
  NEOS_SCI_2022001032026.fits: good
  NEOS_SCI_2022001032053.fits: usable
  alerts: 0 too many
night_nickel:
  alerts: 0 too many
  d2057.fits: good
  d2058.fits: good
  d2059.fits: good
  d2090.fits: good
  d2091.fits: good
  d2092.fits: good
  d2093.fits: good
  d2094.fits: good
  d2095.fits: good
  d2096.fits: good
  d2097.fits: good
  d2098.fits: good
  d2099.fits: good
  d3009.fits: good
  d3010.fits: good
  d3011.fits: good
  d3012.fits: good
  d3013.fits: good
  d3014.fits: good
  d3092.fits: bad
  d3093.fits: bad
  d3094.fits: bad
  d3095.fits: good
  d3096.fits: good
  d3097.fits: good
  d3099.fits: good
  d3162.fits: good
  d3163.fits: good
  d3164.fits: good
  d3166.fits: good
  d3168.fits: good
  d3169.fits: good
  d3170.fits: good
  d3171.fits: good
  d3172.fits: good
  d3173.fits: good
night_nickel_bias_wanders:
  alerts: 0 too many
  d1001.fits: good
  d1002.fits: good
  d1003.fits: good
  d1004.fits: good
  d1005.fits: good
  d1006.fits: good
  d1007.fits: good
  d1008.fits: good
  d1009.fits: good
  d1010.fits: good
  d1035.fits: good
  d1036.fits: good
  d1037.fits: good
  d1047.fits: good
  d1048.fits: good
  d1074.fits: good
  d1083.fits: good
night_orion_m13:
  9_17_21_1F.fit: good
  9_17_21_2F.fit: good
  9_17_21_2deg1B.fit: good
  9_17_21_2deg1D20.fit: good
  9_17_21_2deg2B.fit: good
  9_17_21_2deg2D20.fit: good
  9_17_21_2deg3B.fit: good
  9_17_21_2deg3D20.fit: good
  9_17_21_2deg4B.fit: good
  9_17_21_2deg4D20.fit: good
  9_17_21_2deg5B.fit: good
  9_17_21_2deg5D20.fit: good
  9_17_21_2deg6B.fit: good
  9_17_21_2deg6D20.fit: good
  9_17_21_3F.fit: good
  9_17_21_4F.fit: good
  9_17_21_5F.fit: good
  9_17_21_6F.fit: good
  9_17_21_M1310L20.fit: good
  9_17_21_M1311L20.fit: good
  9_17_21_M1312L20.fit: good
  9_17_21_M1313L20.fit: good
  9_17_21_M1314L20.fit: good
  9_17_21_M1315L20.fit: good
  9_17_21_M1316L20.fit: good
  9_17_21_M1317L20.fit: good
  9_17_21_M1318L20.fit: good
  9_17_21_M1319L20.fit: good
  9_17_21_M131L20.fit: good
  9_17_21_M1320L20.fit: good
  9_17_21_M1321L20.fit: good
  9_17_21_M1322L20.fit: good
  9_17_21_M1323L20.fit: good
  9_17_21_M1324L20.fit: good
  9_17_21_M1325L20.fit: good
  9_17_21_M1326L20.fit: good
  9_17_21_M1327L20.fit: good
  9_17_21_M1328L20.fit: good
  9_17_21_M1329L20.fit: good
  9_17_21_M132L20.fit: good
  9_17_21_M1330L20.fit: good
  9_17_21_M135L20.fit: good
  9_17_21_M136L20.fit: good
  9_17_21_M137L20.fit: good
  9_17_21_M138L20.fit: good, wrong FWHM
  9_17_21_M139L20.fit: good
  9_17_21_NGC73312L60.fit: good
  alerts: 0 too many
  as fractions: right
  cut into CCDs: right
  turned: right
  with a faint sky above a pedestal: right
  with a higher bias: right
  with few keys: right
  without the sky: right
night_siena_m31:
  alerts: 0 too many
  andromF1E5001.fits: good
  andromF1E5003.fits: good
  andromF2E5002.fits: good
  andromF2E5003.fits: good
  andromF2E5004.fits: good
  andromF2E5005.fits: good
  andromF2E5006.fits: good
  andromF3E10-001.fits: bad
  andromF3E10-002.fits: bad
  andromF3E10-003.fits: bad
  andromF3E10-004.fits: bad
  andromF3E10-005.fits: bad
  andromF3E10-006.fits: bad
  andromF3E5001.fits: bad
  andromF3E5002.fits: bad
  andromF4E5002.fits: cannot_tell
  andromF5E5001.fits: good
  andromF5E5002.fits: good
  andromF5E5003.fits: good
  andromFilt3-5s.fits: good
  as fractions: right
  cut into CCDs: right
  turned: right
  with a faint sky above a pedestal: right
  with a higher bias: right
  with few keys: right
  without the sky: right
night_xo1:
  43Bet_Com_z_20250602_033902.fits: good
  XO1-b_z_20250602_041008.fits: good
  XO1-b_z_20250602_041125.fits: good
  XO1-b_z_20250602_041833.fits: good
  XO1-b_z_20250602_042053.fits: good
  XO1-b_z_20250602_043233.fits: usable
  XO1-b_z_20250602_043344.fits: good
  XO1-b_z_20250602_044325.fits: good
  XO1-b_z_20250602_044440.fits: good
  XO1-b_z_20250602_044550.fits: good
  XO1-b_z_20250602_044659.fits: good
  XO1-b_z_20250602_044810.fits: good
  XO1-b_z_20250602_044921.fits: good
  XO1-b_z_20250602_045033.fits: good
  XO1-b_z_20250602_045143.fits: good
  XO1-b_z_20250602_045253.fits: good
  XO1-b_z_20250602_045404.fits: good
  XO1-b_z_20250602_045514.fits: good
  XO1-b_z_20250602_045623.fits: bad
  XO1-b_z_20250602_045733.fits: bad
  XO1-b_z_20250602_045843.fits: bad
  XO1-b_z_20250602_045953.fits: bad
  XO1-b_z_20250602_050102.fits: bad
  XO1-b_z_20250602_050212.fits: bad
  XO1-b_z_20250602_052140.fits: good
  XO1-b_z_20250602_052255.fits: good
  XO1-b_z_20250602_052404.fits: good
  XO1-b_z_20250602_052513.fits: good
  XO1-b_z_20250602_052624.fits: good
  XO1-b_z_20250602_052734.fits: good
  XO1-b_z_20250602_052845.fits: good
  XO1-b_z_20250602_052955.fits: good
  XO1-b_z_20250602_053105.fits: good
  XO1-b_z_20250602_053215.fits: good
  XO1-b_z_20250602_053326.fits: good
  XO1-b_z_20250602_053435.fits: good
  XO1-b_z_20250602_053543.fits: good
  XO1-b_z_20250602_053652.fits: good
  XO1-b_z_20250602_053800.fits: good
  XO1-b_z_20250602_053908.fits: good
  XO1-b_z_20250602_054017.fits: good
  XO1-b_z_20250602_054125.fits: good
  XO1-b_z_20250602_054233.fits: good
  XO1-b_z_20250602_054342.fits: good
  XO1-b_z_20250602_054815.fits: good
  XO1-b_z_20250602_054924.fits: good
  XO1-b_z_20250602_055032.fits: good
  XO1-b_z_20250602_060239.fits: bad
  XO1-b_z_20250602_060347.fits: bad
  XO1-b_z_20250602_060456.fits: bad
  XO1-b_z_20250602_060605.fits: bad
  XO1-b_z_20250602_060714.fits: bad
  XO1-b_z_20250602_060822.fits: bad
  alerts: 0 too many
  as fractions: right
  cut into CCDs: right
  turned: right
  with a faint sky above a pedestal: right
  with a higher bias: right
  with few keys: right
  without the sky: right
nites_wide_and_long:
  J17490840-001.fit: usable
ntt_galaxies:
  sextractor_galaxies.fits: good
opd_calibrated:
  BIAS_2x2_0.fits: good
  BIAS_2x2_1.fits: good
  BIAS_2x2_2.fits: good
  BIAS_2x2_3.fits: good
  BIAS_2x2_4.fits: good
  FLAT_2x2_V_0.fits: good
  FLAT_2x2_V_1.fits: good
  FLAT_2x2_V_2.fits: good
  FLAT_2x2_V_3.fits: good
  FLAT_2x2_V_4.fits: good
  HD5980_V_0.fits: good
  HD5980_V_1.fits: good
  HD5980_V_2.fits: good
  HD5980_V_3.fits: good
  HD5980_V_4.fits: good
  as fractions: right
  cut into CCDs: right
  turned: right
  with a faint sky above a pedestal: right
  with a higher bias: right
  with few keys: right
  without the sky: right
prompt_crab:
  as fractions: right
  cut into CCDs: right
  m1_B_raw.fits: good
  m1_V_raw.fits: good
  turned: right
  with a faint sky above a pedestal: right
  with a higher bias: right
  with few keys: right
  without the sky: right
refractor_pleiades:
  HD23642_20200222_0050u.fit: good
  as fractions: right
  cut into CCDs: right
  turned: right
  with a faint sky above a pedestal: right
  with a higher bias: right
  with few keys: right
  without the sky: right
saao_three_stars:
  ccdproc_a8280271.fits: good
sdss_survey:
  fpC-005754-r3-0280.fit.gz: good
sheffield_m51:
  M51_I_001.fit: good
  M51_I_002.fit: good
  M51_I_003.fit: good
  M51_I_004.fit: good
  M51_I_005.fit: good
  M51_I_006.fit: good
  as fractions: right
  bias1.fit: good
  bias2.fit: good
  bias3.fit: good
  cut into CCDs: right
  dark1.fit: good
  dark2.fit: good
  dark3.fit: good
  turned: right
  twiflat_I1.fit: good
  twiflat_I2.fit: good
  twiflat_I3.fit: good
  with a faint sky above a pedestal: right
  with a higher bias: right
  with few keys: right
  without the sky: right
siena_vesta:
  as fractions: right
  cut into CCDs: right
  turned: right
  vesta001.fits: good
  vestaV001.fits: bad
  with a faint sky above a pedestal: right
  with a higher bias: right
  with few keys: right
  without the sky: right
snu_wrapped_cores:
  SNUO_STX16803-kw4-4-4-20190602-135247-R-60.0.fits: usable
sprat_spectra:
  v_e_20180810_12_1_0_0.fits.gz: cannot_tell
  v_e_20180810_12_2_0_0.fits.gz: cannot_tell
  v_e_20180810_12_3_0_0.fits.gz: cannot_tell
  v_e_20180810_12_4_0_0.fits.gz: cannot_tell
  v_e_20180810_12_5_0_0.fits.gz: cannot_tell
  v_s_20180810_27_1_0_0.fits.gz: cannot_tell
stl_lab_calibs:
  bias-Neg10-Vis.00000000.BIAS.FIT: good
  bias-Neg10-Vis.00000001.BIAS.FIT: good
  bias-Neg10-Vis.00000002.BIAS.FIT: good
  bias-Neg10-Vis.00000003.BIAS.FIT: good
  bias-Neg10-Vis.00000004.BIAS.FIT: good
  bias-Neg10-Vis.00000005.BIAS.FIT: good
  bias-Neg10-Vis.00000006.BIAS.FIT: good
  bias-Neg10-Vis.00000007.BIAS.FIT: good
  bias-Neg10-Vis.00000008.BIAS.FIT: good
  bias-Neg10-Vis.00000009.BIAS.FIT: good
  biases-Neg5-Vis.00000000.BIAS.FIT: good
  biases-Neg5-Vis.00000001.BIAS.FIT: good
  biases-Neg5-Vis.00000002.BIAS.FIT: good
  biases-Neg5-Vis.00000003.BIAS.FIT: good
  biases-Neg5-Vis.00000004.BIAS.FIT: good
  biases-Neg5-Vis.00000005.BIAS.FIT: good
  biases-Neg5-Vis.00000006.BIAS.FIT: good
  biases-Neg5-Vis.00000007.BIAS.FIT: good
  biases-Neg5-Vis.00000008.BIAS.FIT: good
  biases-Neg5-Vis.00000009.BIAS.FIT: good
  darks-expos1-Neg5-Vis.00000000.DARK.FIT: good
  darks-expos1-Neg5-Vis.00000001.DARK.FIT: good
  darks-expos1-Neg5-Vis.00000002.DARK.FIT: good
  darks-expos1-Neg5-Vis.00000003.DARK.FIT: good
  darks-expos1-Neg5-Vis.00000004.DARK.FIT: good
  darks-expos1-Neg5-Vis.00000005.DARK.FIT: good
  darks-expos1-Neg5-Vis.00000006.DARK.FIT: good
  darks-expos1-Neg5-Vis.00000007.DARK.FIT: good
  darks-expos1-Neg5-Vis.00000008.DARK.FIT: good
  darks-expos1-Neg5-Vis.00000009.DARK.FIT: good
  darks-expos10s-Neg10-Vis.00000000.DARK.FIT: good
  darks-expos10s-Neg5-Vis.00000000.DARK.FIT: good
  darks-expos150s-Neg10-Vis.00000000.DARK.FIT: good
  darks-expos150s-Neg5-Vis.00000000.DARK.FIT: good
  darks-expos20s-Neg10-Vis.00000000.DARK.FIT: good
  darks-expos20s-Neg5-Vis.00000000.DARK.FIT: good
  darks-expos300s-Neg10-Vis.00000000.DARK.FIT: good
  darks-expos300s-Neg5-Vis.00000000.DARK.FIT: good
  darks-expos30s-Neg10-Vis.00000000.DARK.FIT: good
  darks-expos30s-Neg5-Vis.00000000.DARK.FIT: good
  darks-expos60s-Neg10-Vis.00000000.DARK.FIT: good
  darks-expos60s-Neg5-Vis.00000000.DARK.FIT: good
  flat-expos23s-Neg5-Vis.00000000.FIT: good
  flat-expos23s-Neg5-Vis.00000001.FIT: good
  flat-expos23s-Neg5-Vis.00000002.FIT: good
  flat-expos23s-Neg5-Vis.00000003.FIT: good
  flat-expos23s-Neg5-Vis.00000004.FIT: good
  flat-expos23s-Neg5-Vis.00000005.FIT: good
  flat-expos23s-Neg5-Vis.00000006.FIT: good
  flat-expos23s-Neg5-Vis.00000007.FIT: good
  flat-expos23s-Neg5-Vis.00000008.FIT: good
  flat-expos23s-Neg5-Vis.00000009.FIT: good
stl_warm_bias:
  bias_1series_10c_0s.00000001.BIAS.FIT: bad, should be good or usable
  bias_series_0c.00000001.BIAS.FIT: good
  bias_series_0c.00000002.BIAS.FIT: good
  bias_series_0c.00000003.BIAS.FIT: good
  bias_series_0c.00000004.BIAS.FIT: good
  bias_series_0c.00000005.BIAS.FIT: good
  bias_series_0c.00000006.BIAS.FIT: good
  bias_series_0c.00000007.BIAS.FIT: good
  bias_series_0c.00000008.BIAS.FIT: good
  bias_series_0c.00000009.BIAS.FIT: good
  bias_series_0c.00000010.BIAS.FIT: good
  dark_10series_0c_0m30s.00000001.DARK.FIT: good
  dark_10series_0c_0m30s.00000002.DARK.FIT: good
  dark_10series_0c_0m30s.00000003.DARK.FIT: good
  dark_10series_0c_0m30s.00000004.DARK.FIT: good
  dark_10series_0c_0m30s.00000005.DARK.FIT: good
  dark_10series_0c_0m30s.00000006.DARK.FIT: good
  dark_10series_0c_0m30s.00000007.DARK.FIT: good
  dark_10series_0c_0m30s.00000008.DARK.FIT: good
  dark_10series_0c_0m30s.00000009.DARK.FIT: good
  dark_10series_0c_0m30s.00000010.DARK.FIT: good
  dark_1series_10c_5m.00000001.DARK.FIT: usable
  dark_series_0c_10s.00000001.DARK.FIT: good
  dark_series_0c_1m.00000002.DARK.FIT: good
  dark_series_0c_1m30s.00000001.DARK.FIT: good
  dark_series_0c_2m.00000001.DARK.FIT: good
  dark_series_0c_2m30s.00000001.DARK.FIT: good
  dark_series_0c_3m.00000001.DARK.FIT: good
  dark_series_0c_3m30s.00000001.DARK.FIT: good
  dark_series_0c_4m.00000001.DARK.FIT: good
  dark_series_0c_4m30s.00000001.DARK.FIT: good
  dark_series_0c_5m.00000002.DARK.FIT: good
toronto_spectrograph:
  Aldebaran-10s.fit: cannot_tell
  Bias-0001.fit: good
  Bias-0002.fit: good
  Bias-0003.fit: good
  Capella-10s.fit: cannot_tell
  Dark-0001_10s.fit: good
  Dark-0001_300s.fit: usable
  Dark-0002_10s.fit: good
  Dark-0002_300s.fit: usable
  Dark-0003_10s.fit: good
  Dark-0003_300s.fit: usable
  Flat-1s_01.fit: cannot_tell
  Neon-8s.fit: cannot_tell
twomass_m17:
  aK_asky_990502s1430080.fits.gz: good
umd_dumbbell_narrow_band:
  CCD Image 31.fit: good
  CCD Image 32.fit: good
  M27-001-ha.fit: good
  M27-001-o.fit: usable
  M27-002-ha.fit: good
  M27-002-o.fit: good
  M27-003-ha.fit: good
  M27-003-o.fit: good
  M27-004-ha.fit: good
  M27-004-o.fit: usable
  M27-005-ha.fit: good
  M27-005-o.fit: good
  M27-006-ha.fit: good
  M27-006-o.fit: good
  M27-007-ha.fit: good
  M27-007-o.fit: good
  M27-008-ha.fit: good
  M27-008-o.fit: good
  M27-009-ha.fit: good
  M27-009-o.fit: good
  M27-010-ha.fit: good
  M27-010-o.fit: good
  calib-001-bi.fit: good
  calib-001-d.fit: good
  calib-002-bi.fit: good
  calib-002-d.fit: good
  calib-003-bi.fit: good
  calib-003-d.fit: good
  calib-004-bi.fit: good
  calib-004-d.fit: good
  calib-005-bi.fit: good
  calib-005-d.fit: good
  calib-006-bi.fit: good
  calib-006-d.fit: good
  calib-007-bi.fit: good
  calib-007-d.fit: good
  flat-001-ha.fit: good
  flat-001-o.fit: good
  flat-002-ha.fit: good
  flat-002-o.fit: good
  flat-003-ha.fit: good
  flat-003-o.fit: good
  flat-004-ha.fit: good
  flat-004-o.fit: good
  flat-005-ha.fit: good
  flat-005-o.fit: good
  flat-006-ha.fit: good
  flat-006-o.fit: good
  flat-007-ha.fit: good
  flat-007-o.fit: good
vlt_infrared:
  ISAAC.fits: good
  as fractions: right
  cut into CCDs: right
  turned: right
  with a faint sky above a pedestal: right
  with a higher bias: right
  with few keys: right
  without the sky: right
ystar_streak:
  long.fits: usable
