// `streambus user list`: prints the users that have a password, and for which mechanisms.
import { describeUsers, viaAnyBroker } from '@streambus/admin'
import { withCluster } from '../cluster.ts'
import { ExitCode } from '../exit-codes.ts'
import type { Call } from '../io.ts'
import { printJson, printTable } from '../output/table.ts'

export async function userList(call: Call): Promise<number> {
  const { io, options } = call
  const users = (await withCluster(call, cluster => describeUsers(viaAnyBroker(cluster)))).toSorted((a, b) =>
    a.name < b.name ? -1 : 1
  )
  if (options.json) printJson(io.stdout, users)
  else if (users.length === 0) io.stderr.line('no users; add one with `streambus user add NAME`')
  else {
    printTable(
      io.stdout,
      [
        { title: 'USER', value: ({ name }) => name },
        { title: 'MECHANISMS', value: ({ mechanisms }) => mechanisms.join(', ') }
      ],
      users
    )
  }
  return ExitCode.ok
}
