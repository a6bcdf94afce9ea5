// Maps each route to an ACL operation, and checks it against the permissions that come with the request.

import { RegistryError } from '../errors.ts'
import { referencesOf } from '../log/records.ts'
import type { RegistryState } from '../state.ts'
import { normalizeSubject, parseSubject } from '../subject-name.ts'
import type { Call } from './exchange.ts'
import { authorizeReferences } from './reference-rights.ts'
import type { RegistryRoute } from './routes.ts'
import { subjectOf } from './subjects.ts'

/** Throws RegistryError. Routes that list subjects or find schemas by id filter their results instead. */
export function authorize({ method, path }: RegistryRoute, call: Call, state: RegistryState): void {
  const demand = (operation: string, subject: string | null): void => {
    if (subject === null ? call.mayOnCluster(operation) : call.may(operation, subject)) return
    const resource = subject === null ? 'the cluster' : `subject ${subject}`
    throw new RegistryError(40301, `the ACLs do not allow ${operation} on ${resource}`)
  }
  const subject = normalizeSubject(call.param(0))
  if (/^\/(config|mode)/.test(path)) {
    const isOfSubject = parseSubject(subject).subject !== ''
    demand(method === 'GET' ? 'DESCRIBE_CONFIGS' : 'ALTER_CONFIGS', isOfSubject ? subject : null)
  } else if (path.startsWith('/contexts')) demand(method === 'GET' ? 'DESCRIBE' : 'ALTER', null)
  else if (path.includes('/:subject')) {
    const isRegistration = method === 'POST' && path === '/subjects/:subject/versions'
    const operation = method === 'DELETE' ? 'DELETE' : isRegistration ? 'WRITE' : 'READ'
    demand(operation, subject)
    // Aliases and references are checked as the routes resolve them, because resolving can change the bare name.
    const target = subjectOf(call, state)
    demand(operation, target)
    // A response may include a referenced schema.
    if (method === 'POST')
      authorizeReferences({ subject: target, references: referencesOf(call.body()['references']) }, call, state)
  }
}
