// `streambus quota list`: prints all quotas.
import { describeQuotas, type Quotas, viaAnyBroker } from '@streambus/admin'
import { formatBytes } from '@streambus/admin/format'
import { withCluster } from '../cluster.ts'
import { ExitCode } from '../exit-codes.ts'
import type { Call } from '../io.ts'
import { entityText } from '../options/quota.ts'
import { printJson, printTable } from '../output/table.ts'

export async function quotaList(call: Call): Promise<number> {
  const { io, options } = call
  const quotas = await withCluster(call, cluster => describeQuotas(viaAnyBroker(cluster)))
  if (options.json) printJson(io.stdout, quotas)
  else if (quotas.length === 0) io.stderr.line('no quotas')
  else {
    const valueOf = ({ values }: Quotas, wanted: string) => values.find(({ key }) => key === wanted)?.value
    const bytes = (row: Quotas, key: string): string => {
      const value = valueOf(row, key)
      return value === undefined ? '' : `${formatBytes(value)}/s`
    }
    printTable(
      io.stdout,
      [
        { title: 'FOR', value: ({ entity }) => entityText(entity) },
        { title: 'PRODUCE', value: row => bytes(row, 'producer_byte_rate') },
        { title: 'FETCH', value: row => bytes(row, 'consumer_byte_rate') },
        { title: 'REQUESTS', value: row => withUnit(valueOf(row, 'request_percentage'), ' %') },
        { title: 'CHANGES', value: row => withUnit(valueOf(row, 'controller_mutation_rate'), '/s') }
      ],
      quotas
    )
  }
  return ExitCode.ok
}

function withUnit(value: number | undefined, unit: string): string {
  return value === undefined ? '' : `${value}${unit}`
}
