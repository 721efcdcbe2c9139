using System.Text;
using System.Text.RegularExpressions;
using MiniMilvus.Rag.Reading;

namespace MiniMilvus.Rag.Library;

/// <summary>Recognizes obvious credential files and encrypted text. It does not look for passwords in notes or code.</summary>
internal static partial class Secrets
{
    private const int BytesSearched = 1 << 20;
    private const string Settings = "json|ya?ml|toml|ini|xml|conf|config|cfg|cnf|properties";

    public static bool IsCredentialsName(string name) => CredentialsName().IsMatch(name);

    /// <returns>The reason not to index this content, or null.</returns>
    public static string? Find(string name, byte[] bytes)
    {
        var raw = Encoding.Latin1.GetString(bytes, 0, Math.Min(bytes.Length, BytesSearched));
        var text = raw.Replace("\0", "", StringComparison.Ordinal); // Windows PowerShell redirects output as UTF-16.
        return PrivateKey().IsMatch(text) ? SkippedFiles.PrivateKey
            : Ciphertext().IsMatch(raw) ? SkippedFiles.Encrypted
            : SettingsName().IsMatch(name) && AccessToken().IsMatch(text) ? SkippedFiles.Credentials
            : DocumentReader.IsMail(name) && MailReader.TextAttachments(bytes).Exists(IsSecret) ? SkippedFiles.AttachedCredentials
            : null;

        static bool IsSecret((string Name, byte[] Bytes) file) =>
            IsCredentialsName(file.Name) || Find(file.Name, file.Bytes) is SkippedFiles.PrivateKey or SkippedFiles.Credentials;
    }

    [GeneratedRegex(
        $"""
        (\.(pem|key|p8|ppk|env|secrets?|token|tfvars(\.json)?|tfstate|ovpn|publishsettings)
        | (^|[._-])(kubeconfig|htpasswd|netrc|pgpass|npmrc|pypirc|credentials?|creds|secrets?|passwords?|api[_-]?keys?)
          ((\.\w+)?\.({Settings}))?
        | ^(token|auth|client_secret.*|service[_-]?account.*)\.json | ^(rclone|wpa_supplicant)\.conf | _(accessKeys|credentials)\.csv
        | (^|\.)env\.(local|dev|development|staging|prod|production)
        )(\.(bak|backup|old|orig))?$
        """, RegexOptions.IgnoreCase | RegexOptions.IgnorePatternWhitespace | RegexOptions.ExplicitCapture)]
    private static partial Regex CredentialsName();

    [GeneratedRegex($@"(^config|\.({Settings}))$", RegexOptions.IgnoreCase)]
    private static partial Regex SettingsName();

    /// <summary>A manual shows the format of a key with a placeholder, such as XXXX or an ellipsis, in place of the Base64 data.</summary>
    [GeneratedRegex(@"BEGIN [A-Z0-9 ]*PRIVATE KEY( BLOCK)? ?-{4,5}(\r|\n|\\r|\\n)(?:(?!-{4} ?END )[\s\S]){0,400}?"
        + @"(?!.?[Xx]{8})[A-Za-z0-9+/]{12}|PuTTY-User-Key-File-\d: |AGE-SECRET-KEY-1\w{50}")]
    private static partial Regex PrivateKey();

    [GeneratedRegex(@"\b(gh[pousr]_|github_pat_|glpat-|xox[bp]-|sk_live_|sk-(proj|ant)-|"
        + @"(?i:aws_secret_access_key|client-key-data|PrivateKey|refresh_token)[""' ]*[:=][""' ]*)[\w/+-]{32}")]
    private static partial Regex AccessToken();

    /// <summary>Other ciphertext is either unreadable or replaces the clear text like any edit.</summary>
    [GeneratedRegex(@"\A(-----BEGIN (PGP MESSAGE|AGE ENCRYPTED FILE)-----|age-encryption\.org/v1\n|\$ANSIBLE_VAULT;|Salted__|U2FsdGVkX1|"
        + @"VimCrypt~|\x00GITCRYPT)")]
    private static partial Regex Ciphertext();
}
