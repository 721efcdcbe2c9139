using System.Security.AccessControl;
using System.Security.Principal;

namespace MiniMilvus.Rag.Server;

/// <summary>Folders that only their owner can enter, which protects everything below them whatever its own permissions.</summary>
internal static class PrivateFolder
{
    private const UnixFileMode OwnerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute;
    private static readonly string[] StoreParts = ["server", "dropped", "incoming", "locks"];

    /// <summary>Protects a new or existing store. If its folder also has other content, only the store's subfolders are changed.</summary>
    public static void ProtectStore(string dataFolder, Action<string> warn)
    {
        var isDedicated = Directory.CreateDirectory(dataFolder).EnumerateFileSystemInfos().All(entry => StoreParts.Contains(entry.Name));
        var parts = StoreParts.Select(name => Path.Combine(dataFolder, name));
        if ((isDedicated ? parts.Prepend(dataFolder) : parts).Where(folder => !TryCreate(folder)).ToList() is [_, ..] open)
        {
            warn($"Other accounts may be able to read the store: cannot restrict the permissions of {string.Join(", ", open)}.");
        }
    }

    /// <summary>Returns false if another account owns the folder, or its file system has no permissions.</summary>
    public static bool TryCreate(string path)
    {
        var folder = Directory.CreateDirectory(path);
        try
        {
            if (!OperatingSystem.IsWindows())
            {
                folder.UnixFileMode = OwnerOnly;
                return File.GetUnixFileMode(path) == OwnerOnly;
            }
            using var identity = WindowsIdentity.GetCurrent();
            var security = new DirectorySecurity();
            security.SetAccessRuleProtection(isProtected: true, preserveInheritance: false);
            security.AddAccessRule(new FileSystemAccessRule(
                identity.User!, FileSystemRights.FullControl, InheritanceFlags.ContainerInherit | InheritanceFlags.ObjectInherit,
                PropagationFlags.None, AccessControlType.Allow));
            folder.SetAccessControl(security);
            return true;
        }
        catch (Exception e) when (e is UnauthorizedAccessException or IOException or NotSupportedException)
        {
            return false;
        }
    }
}
