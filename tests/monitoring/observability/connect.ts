// Opens a raw connection to a broker, for requests that no client library would send.
import { Connection, parseBootstrap } from '@streambus/wire-client'

export function connect(bootstrap: string): Promise<Connection> {
  const [address] = parseBootstrap(bootstrap)
  if (address === undefined) throw new Error(`no address in '${bootstrap}'`)
  return Connection.open({ address, clientId: 'raw' })
}

/** Runs `use` with a new connection, and then closes it. */
export async function withConnection<T>(
  { broker }: { readonly broker: { readonly bootstrap: string } },
  use: (connection: Connection) => Promise<T>
): Promise<T> {
  const connection = await connect(broker.bootstrap)
  try {
    return await use(connection)
  } finally {
    await connection.close()
  }
}
