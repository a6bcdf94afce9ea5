// Reuses each HTTP caller's authorization state, which caches its decisions, across requests.
import { CallerAccess, type HttpPolicy } from '../security/acl/http-access.ts'

const CALLERS_MAX = 1_000

type Caller = ConstructorParameters<typeof CallerAccess>[1]

export function cachedCallerAccess(policy: HttpPolicy, listener: string): (caller: Caller) => CallerAccess {
  const callers = new Map<string, CallerAccess>()
  return caller => {
    const key = `${caller.host} ${caller.principal}`
    const access = callers.get(key) ?? new CallerAccess(policy, caller, listener)
    if (callers.size >= CALLERS_MAX) callers.clear()
    callers.set(key, access)
    return access
  }
}
