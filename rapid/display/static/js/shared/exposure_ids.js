// Exposure ids, as `rapid.definitions.exposure.ids` defines them. Simulators add thousands of years to the day.

export const N_SEQ_NUMS = 100_000;
const FIRST_DAY_OBS = 19_900_101;
const MILLENNIUM = 10_000_000;

/** @type {(dayObs: number, seqNum: number) => number} */
export const makeExposureId = (dayObs, seqNum) => dayObs * N_SEQ_NUMS + seqNum;

/** @type {(exposureId: number) => number} */
export const seqNumOf = (exposureId) => exposureId % N_SEQ_NUMS;

/** @type {(exposureId: number) => number} */
export const dayObsOf = (exposureId) =>
  FIRST_DAY_OBS + ((Math.floor(exposureId / N_SEQ_NUMS) - FIRST_DAY_OBS) % MILLENNIUM);
