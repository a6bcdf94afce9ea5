// The options and environment variables that name a broker (--bootstrap, --admin), shared by all commands.
export interface BrokerAddresses {
  readonly bootstrap: string
  /** The admin port's address. If undefined, it is read from the broker's `admin.listener`. */
  readonly admin: string | undefined
}

export const BOOTSTRAP_OPTION = {
  flags: '-b, --bootstrap <host:port,…>',
  help: 'bootstrap brokers (or STREAMBUS_BOOTSTRAP)'
} as const

export const ADMIN_OPTION = {
  flags: '--admin <host:port|none>',
  help: "the broker's admin port (or STREAMBUS_ADMIN); discovered from the broker by default"
} as const

export const CLIENT_OPTIONS = {
  file: {
    flags: '--command-config <file>',
    help: "TLS and SASL settings in Kafka's client.properties format (or STREAMBUS_COMMAND_CONFIG)"
  },
  pair: { flags: '-X <key=value>', help: 'a TLS or SASL client setting, as in kcat (repeatable)' }
} as const

/** Defaults from the environment. An empty variable counts as unset. */
export function brokerOf(env: Readonly<Record<string, string | undefined>>): BrokerAddresses {
  return {
    bootstrap: env['STREAMBUS_BOOTSTRAP']?.trim() || '127.0.0.1:9092',
    admin: env['STREAMBUS_ADMIN']?.trim() || undefined
  }
}
