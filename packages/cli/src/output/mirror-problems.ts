// Prints the problems of a mirror, or what blocks its promotion.
import type { MirrorProblem } from '@streambus/admin/requests'
import type { Sink } from '../sink.ts'
import { bold, printIndented } from './table.ts'

const SUBJECTS_MAX = 10

/** Prints each message once, because an outage gives every topic the same one. Prints nothing for an empty list. */
export function printProblems(sink: Sink, title: string, problems: readonly MirrorProblem[]): void {
  if (problems.length === 0) return
  sink.line('')
  sink.line(bold(sink, `${title}:`))
  for (const [message, group] of Map.groupBy(problems, problem => problem.message)) {
    const subjects = group.map(({ subject }) => subject).filter(subject => subject !== '')
    printIndented(sink, subjects.length === 0 ? message : `${nameList(subjects)}: ${message}`)
  }
}

export function nameList(names: readonly string[]): string {
  const rest = names.length > SUBJECTS_MAX ? ` and ${names.length - SUBJECTS_MAX} more` : ''
  return `${names.slice(0, SUBJECTS_MAX).join(', ')}${rest}`
}
