// `streambus secure init`: creates certificates and an administrator, and prints how to use them.
import {
  certificateHosts,
  filesIn,
  hostsOf,
  hostsWithoutCertificate,
  makeFiles,
  settingsFor
} from '@streambus/broker/secure'
import { ExitCode } from '../exit-codes.ts'
import type { Call } from '../io.ts'
import { printJson } from '../output/table.ts'
import { clientHints } from '../secure/secured-start.ts'

export interface SecureInitOptions {
  readonly dir: string
  readonly host?: readonly string[]
  readonly renew?: boolean
}

export async function secureInit({ io, options }: Call<SecureInitOptions>): Promise<number> {
  const { dir: directory, host: requestedHosts = [], renew: isRenewal = false } = options
  const allHosts = [...new Set([...requestedHosts, ...hostsOf({ listeners: [], advertised: [] })])]
  const made = await makeFiles({ directory, hosts: allHosts, nowMs: io.clock.wallMs(), isRenewal })
  const files = filesIn(directory)
  const hosts = certificateHosts(files.broker)
  for (const host of hostsWithoutCertificate(files.broker, requestedHosts)) {
    io.stderr.line(`${files.broker} does not cover ${host}: issue a new certificate with --renew`)
  }
  const settings = {
    listeners: 'SASL_SSL://:9092',
    'admin.listener': 'https://127.0.0.1:8080',
    ...settingsFor(files)
  }
  if (options.json) {
    printJson(io.stdout, { directory: files.directory, made, hosts, settings })
    return ExitCode.ok
  }
  io.stderr.line(
    made.length === 0 ? `${files.directory}: all files already exist` : `${files.directory}: ${made.join(', ')}`
  )
  io.stderr.line(`The certificate is for ${hosts.join(', ')}`)
  io.stdout.line('# broker settings; restart the broker to apply them')
  for (const [name, value] of Object.entries(settings)) io.stdout.line(`${name}=${value}`)
  io.stderr.line(`
To connect:`)
  const endpoints = { bootstrap: `${hosts[0] ?? 'localhost'}:9092`, consoleUrl: settings['admin.listener'] }
  for (const line of clientHints(files, endpoints)) io.stderr.line(`  ${line}`)
  return ExitCode.ok
}
