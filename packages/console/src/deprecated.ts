// Released names of exports that have been renamed.
export type {
  /** @deprecated Use `ConsoleResponse`. */
  ConsoleResponse as ConsoleAnswer
} from './http.ts'
