// Maps each route to an ACL operation, and checks it against the permissions that come with the request.
import { RegistryError } from '../errors.ts'
import { referencesOf } from '../log/records.ts'
import type { RegistryState, SchemaVersion } from '../state.ts'
import { normalizeSubject, parseSubject, relativeTo } from '../subject-name.ts'
import { type RegistryRoute, type RouteRequest, subjectOf } from './exchange.ts'

/** Throws RegistryError if the ACLs deny the request. Subject lists and id lookups filter their results instead. */
export function authorize({ method, path }: RegistryRoute, call: RouteRequest, state: RegistryState): void {
  const requirePermission = (operation: string, subject: string | null): void => {
    if (subject === null ? call.isAllowedOnCluster(operation) : call.isAllowed(operation, subject)) return
    const resource = subject === null ? 'the cluster' : `subject ${subject}`
    throw new RegistryError(40301, `the ACLs do not allow ${operation} on ${resource}`)
  }
  const subject = normalizeSubject(call.param(0))
  if (/^\/(config|mode)/.test(path)) {
    const isSubjectScope = parseSubject(subject).subject !== ''
    requirePermission(method === 'GET' ? 'DESCRIBE_CONFIGS' : 'ALTER_CONFIGS', isSubjectScope ? subject : null)
  } else if (path.startsWith('/contexts')) requirePermission(method === 'GET' ? 'DESCRIBE' : 'ALTER', null)
  else if (path.includes('/:subject')) {
    const isRegistration = method === 'POST' && path === '/subjects/:subject/versions'
    const operation = method === 'DELETE' ? 'DELETE' : isRegistration ? 'WRITE' : 'READ'
    requirePermission(operation, subject)
    // Also check the subject after alias resolution, because that is the subject that the route uses.
    const target = subjectOf(call, state)
    requirePermission(operation, target)
    // An import overrides the subject's mode.
    if (isRegistration && call.flag('import')) requirePermission('ALTER_CONFIGS', target)
    // Check the references too, because the response may include a referenced schema.
    if (method === 'POST')
      authorizeReferences({ subject: target, references: referencesOf(call.body()['references']) }, call, state)
  }
}

type Referrer = Pick<SchemaVersion, 'subject' | 'references'>

/** Requires READ on all direct and indirect references, because a response can expose them. Throws RegistryError. */
function authorizeReferences(referrer: Referrer, call: RouteRequest, state: RegistryState): void {
  // Iterating a Set also visits the entries added during the loop, once each.
  const referrers = new Set([referrer])
  for (const { subject: parent, references } of referrers) {
    for (const reference of references) {
      const subject = relativeTo(parent, reference.subject)
      if (!call.isAllowed('READ', subject))
        throw new RegistryError(40301, `the ACLs do not allow READ on subject ${subject}`)
      const referencedVersion = state.resolveVersion(subject, reference.version)
      if (referencedVersion !== undefined) referrers.add(referencedVersion)
    }
  }
}

/** Requires READ on the references if `format=resolved` would inline their types. Throws RegistryError. */
export function authorizeFormat(referrer: Referrer, call: RouteRequest, state: RegistryState): void {
  if (call.query.get('format') === 'resolved') authorizeReferences(referrer, call, state)
}
