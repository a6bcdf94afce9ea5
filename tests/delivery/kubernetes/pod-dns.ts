// Preloaded into the processes of a pod as the cluster's DNS: the names of broker N resolve to 127.23.0.(N+1).
import dns from 'node:dns'
import { syncBuiltinESMExports } from 'node:module'

const BROKER = /^[\w-]+-(\d+)\.(?:[\w-]+-headless(?:\.[\w-]+\.svc)?|example\.test)$/
const { lookup } = dns

dns.lookup = ((host: string, ...rest: unknown[]) => {
  const ordinal = BROKER.exec(host)?.[1]
  if (ordinal !== undefined) return Reflect.apply(lookup, dns, [`127.23.0.${Number(ordinal) + 1}`, ...rest])
  if (/^(localhost|127\.[\d.]+)$/.test(host)) return Reflect.apply(lookup, dns, [host, ...rest])
  process.nextTick(rest.at(-1) as () => void, Object.assign(new Error(`no such host: ${host}`), { code: 'ENOTFOUND' }))
}) as typeof lookup
syncBuiltinESMExports()
