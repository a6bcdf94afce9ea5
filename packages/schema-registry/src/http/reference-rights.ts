// Keeps a response from exposing, through references, a subject that the caller may not read.
import { RegistryError } from '../errors.ts'
import type { RegistryState, SchemaVersion } from '../state.ts'
import { relativeTo } from '../subject-name.ts'
import type { Call } from './exchange.ts'

type Referrer = Pick<SchemaVersion, 'subject' | 'references'>

/** Direct and indirect references. Throws RegistryError. */
export function authorizeReferences(referrer: Referrer, call: Call, state: RegistryState): void {
  // Iterating a Set also visits what is added meanwhile, each entry once.
  const referrers = new Set([referrer])
  for (const { subject: parent, references } of referrers) {
    for (const reference of references) {
      const subject = relativeTo(parent, reference.subject)
      if (!call.may('READ', subject)) throw new RegistryError(40301, `the ACLs do not allow READ on subject ${subject}`)
      const found = reference.version === -1 ? state.latest(subject) : state.version(subject, reference.version)
      if (found !== undefined) referrers.add(found)
    }
  }
}

/** `format=resolved` inlines the referenced types. Throws RegistryError. */
export function authorizeFormat(referrer: Referrer, call: Call, state: RegistryState): void {
  if (call.query.get('format') === 'resolved') authorizeReferences(referrer, call, state)
}
