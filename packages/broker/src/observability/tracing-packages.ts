// The packages that tracing needs, and the sentence that says so when they are not installed.

/**
 * The optional packages for tracing. They are not installed by default, because they would more than double the
 * installed size. A test compares the versions with this package's manifest.
 */
export const TRACING_PACKAGES: Readonly<Record<string, string>> = {
  '@opentelemetry/api': '1.10.0',
  '@opentelemetry/otlp-exporter-base': '0.301.0',
  '@opentelemetry/otlp-transformer': '0.301.0',
  '@opentelemetry/resources': '3.1.0',
  '@opentelemetry/sdk-trace': '3.1.0'
}

/** Turns a missing OpenTelemetry package into installation instructions. Returns any other error unchanged. */
export function tracingFailure(error: unknown): unknown {
  const { code, message } = error as NodeJS.ErrnoException
  if (code !== 'ERR_MODULE_NOT_FOUND' || !message.includes('@opentelemetry/')) return error
  const packages = Object.entries(TRACING_PACKAGES).map(([name, version]) => `${name}@${version}`)
  return new Error(
    `tracing.otlp.endpoint is set, and tracing needs OpenTelemetry, which is not installed. Install it beside StreamBus (npm install ${packages.join(' ')}), or remove the setting`,
    { cause: error }
  )
}
