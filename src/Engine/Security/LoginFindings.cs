using MiniMilvus.Core.Catalog;
using MiniMilvus.Maintenance.Doctor;
using MiniMilvus.Proxy.Access;

namespace MiniMilvus.Host.Security;

/// <summary>The ways around a login that <c>doctor</c> looks for.</summary>
internal static class LoginFindings
{
    public static IEnumerable<HealthFinding> Of(HostOptions options, AccessRecord? access)
    {
        if (!options.Security.AuthorizationEnabled)
        {
            yield break;
        }

        var isPublic = options.Security.DefaultRootPassword == RootPassword.Public
            && (access is null || PasswordHash.Matches(RootPassword.Public, access.Users[AccessRecord.Root].PasswordHash));
        yield return isPublic
            ? HealthFinding.Problem("login", $"root has the public password {RootPassword.Public}", "a secret password",
                "set Common:Security:DefaultRootPassword, or change the password with users/update_password")
            : HealthFinding.Ok("login", "the public password does not open it");

        var folder = Path.GetFullPath(options.DataFolder);
        if (!OperatingSystem.IsWindows() && Directory.Exists(folder) && File.GetUnixFileMode(folder).HasFlag(UnixFileMode.OtherExecute))
        {
            yield return HealthFinding.Warning($"folder {folder}", "every local account can read its files without a login",
                "a private folder", "run chmod 700 on it");
        }
    }
}
