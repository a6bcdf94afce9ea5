// Turns the work of tiered storage and the continuous backup into log lines.
import type { RemoteProbe } from '../remote/remote-probe.ts'
import type { Log } from './log.ts'

export function bindRemote(options: { readonly log: Log }): RemoteProbe {
  const log = options.log.named('remote')
  return {
    requested() {},
    storeChecked: problem => problem !== null && log.warn(problem.message),
    uploaded() {},
    uploadFailed: (_, error) => log.warn(error.message),
    cacheRead() {},
    downloadFailed: (_, __, error) => log.warn(error.message),
    cutTaken() {},
    cutFailed: error => log.warn(error.message),
    collected() {},
    collectFailed: error => log.warn(error.message)
  }
}
