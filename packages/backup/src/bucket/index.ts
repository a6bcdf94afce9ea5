// Reads the restore points (cuts) of a continuous backup from an object store.
export { cutName, isCutName, requireCuts } from './choose-cut.ts'
export { withLeasedCut } from './leased-cut.ts'
export { savedCut } from './saved-cut.ts'
export { withStore } from './store-access.ts'
