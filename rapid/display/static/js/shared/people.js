// How pages name the author of a change. `name_person` in rapid/base/text/people.py does the same for reports.

/**
 * Return a recorded author without the note that they have used the shared token.
 * @param {string} author
 */
export const namePerson = (author) => (author === "token" ? "an unnamed user" : author.replace(/ \(token\)$/, ""));
