// Describes one administrative task to the dialog that runs it.

import type { AdminChange } from '@streambus/admin/changes'
import type { VNode } from 'preact'
import type { Fields } from './fields.ts'

export interface Task {
  readonly title: string
  /** The label of the button that applies the change. */
  readonly action: string
  readonly isDestructive?: boolean
  /** Missing: there is nothing to fill in, and the preview loads at once. */
  readonly form?: VNode
  /** May throw FormProblem. */
  readonly change: (fields: Fields) => AdminChange
  /** Sent only to apply the change. May throw FormProblem. */
  readonly password?: (fields: Fields) => string
  /** The address to show behind the result. */
  readonly next?: (change: AdminChange) => string
}
