// The packages that tracing needs, and the sentence that says so when they are not installed.

/**
 * More than half of all that StreamBus would install, so the installed package leaves it to those who trace. The
 * versions are those of this package's manifest; a test compares them.
 */
export const TRACING_PACKAGES: Readonly<Record<string, string>> = {
  '@opentelemetry/api': '1.10.0',
  '@opentelemetry/otlp-exporter-base': '0.301.0',
  '@opentelemetry/otlp-transformer': '0.301.0',
  '@opentelemetry/resources': '3.1.0',
  '@opentelemetry/sdk-trace': '3.1.0'
}

/** Says what to install when the reason is that it is not; any other reason as it is. */
export function tracingFailure(error: unknown): unknown {
  const { code, message } = error as NodeJS.ErrnoException
  if (code !== 'ERR_MODULE_NOT_FOUND' || !message.includes('@opentelemetry/')) return error
  const packages = Object.entries(TRACING_PACKAGES).map(([name, version]) => `${name}@${version}`)
  return new Error(
    `tracing.otlp.endpoint is set, and tracing needs OpenTelemetry, which is not installed. Install it beside StreamBus (npm install ${packages.join(' ')}), or remove the setting`,
    { cause: error }
  )
}
