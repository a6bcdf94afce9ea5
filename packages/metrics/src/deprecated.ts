// Released names of exports that have been renamed.
export {
  /** @deprecated Use `formatBound`. */
  formatBound as spellBound
} from './buckets.ts'
