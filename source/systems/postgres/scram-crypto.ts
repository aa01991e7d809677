/** Gives pg's SCRAM login the functions of its lib/crypto/utils.js, in the bundle (build/replacements.mjs). */
import { createHmac, hash, pbkdf2 } from 'node:crypto';
import { promisify } from 'node:util';

export { randomBytes } from 'node:crypto';

/** `name` is Web Crypto's, such as `SHA-256`, which OpenSSL knows too. */
export const hashByName = (name: string, data: Buffer): Buffer => hash(name, data, 'buffer');

export const sha256 = (data: Buffer): Buffer => hashByName('SHA-256', data);

export const hmacSha256 = (key: Buffer, message: string): Buffer => createHmac('sha256', key).update(message).digest();

/** The server chooses the number of iterations, so this must not block the process. */
export const deriveKey = (password: string, salt: Buffer, iterations: number): Promise<Buffer> =>
  promisify(pbkdf2)(password, salt, iterations, 32, 'sha256');
