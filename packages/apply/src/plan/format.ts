// Formats a plan for people.
import { type Change, titleOf } from './plan.ts'

const SIGNS = { create: '+', update: '~', delete: '-' } as const

/** Names come from users and clusters; the caller escapes control characters. */
export function changeLines(change: Change): string[] {
  return [
    `${SIGNS[change.action]} ${titleOf(change)}`,
    ...change.details.map(detail => `    ${detail}`),
    ...change.warnings.map(warning => `    warning: ${warning}`)
  ]
}

/** `2 to create, 1 to update, 0 to delete`. */
export function summaryOf(changes: readonly Change[]): string {
  return Object.keys(SIGNS)
    .map(action => `${changes.filter(change => change.action === action).length} to ${action}`)
    .join(', ')
}
