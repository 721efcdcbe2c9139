// Requests to the server, and the reason why one has failed.

export const noAnswer = 'The server does not answer';

/** The server has answered, with an error. */
class Rejection extends Error {
  constructor(status, reason) {
    super(reason);
    this.status = status;
  }
}

export async function request(path, options) {
  // Relative to the origin, because fetch rejects a URL that contains the user and password.
  const url = new URL(path, location.origin + location.pathname);
  // With this header, a 401 reaches the caller instead of opening the browser's login dialog.
  const response = await fetch(url, { ...options, headers: { 'X-Requested-With': 'fetch' } });
  if (!response.ok) throw new Rejection(response.status, (await response.text()).trim());
  return response;
}

/** Repeating the request would only add to the failed logins. */
export const needsLogin = error => error.status === 401;

export function problemOf(error) {
  if (!(error instanceof Rejection)) return noAnswer;
  if (needsLogin(error)) return 'The server requires the login of an administrator; reload the page to log in';
  // The body of an error from a reverse proxy may be a whole page.
  return `The server answers with status ${error.status}: ${error.message.split('\n')[0].slice(0, 200)}`;
}
