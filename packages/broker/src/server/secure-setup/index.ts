/** The generated files and settings of a secured broker, for `streambus start --secure` and the testkit. */
export { certificateHosts, hostsWithoutCertificate } from './certificate-hosts.ts'
export { SECURE_DIRECTORY } from './directory.ts'
export { ADMIN, filesIn, makeFiles, newPassword, type SecureFiles } from './make-files.ts'
export {
  hostsOf,
  lackingSuperUsers,
  openListeners,
  passwordLogin,
  secureSettings,
  settingsFor,
  toldHosts
} from './secure-settings.ts'
