// Logs the incidents of this broker's copy of the diagnosis: when each opens, changes and closes.
import { type Diagnosis, type Finding, hasEnded, subjectsOf } from '@streambus/diagnosis'
import type { Log, LogFields } from './log.ts'

export class IncidentLog {
  readonly #log: Pick<Log, 'warn' | 'info'>
  /** By incident key, the finding that was logged last. */
  readonly #open = new Map<string, Finding>()

  constructor(log: Pick<Log, 'warn' | 'info'>) {
    this.#log = log
  }

  update(diagnosis: Diagnosis): void {
    const subjects = subjectsOf(diagnosis)
    for (const [key, { finding, incident }] of subjects) {
      const logged = this.#open.get(key)
      const isCause = finding === incident
      // A broker that has just restarted would otherwise log the incident of its own crash.
      if (hasEnded(finding)) continue
      if (logged === undefined) {
        if (!isCause) continue
        this.#log.warn(`incident opened: ${finding.title}`, { event: 'incident_opened', ...fieldsOf(finding) })
      } else {
        if (finding.cause === logged.cause && (finding.severity === logged.severity || !isCause)) continue
        const fields = { ...fieldsOf(finding), previous_cause: logged.cause }
        this.#log.warn(`incident updated: ${finding.title}`, { event: 'incident_updated', ...fields })
      }
      this.#open.set(key, finding)
    }
    for (const [key, logged] of this.#open) {
      if (subjects.has(key)) continue
      this.#open.delete(key)
      this.#log.info(`incident closed: ${logged.title}`, { event: 'incident_closed', ...fieldsOf(logged) })
    }
  }
}

function fieldsOf({ cause, severity, subject }: Finding): LogFields {
  return { cause, severity, subject_kind: subject.kind, subject: subject.name }
}
