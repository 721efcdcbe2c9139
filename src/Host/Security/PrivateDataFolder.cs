using MiniMilvus.Storage.Disk;

namespace MiniMilvus.Host.Security;

/// <summary>A login is worth little if every local account can read the rows and the password hashes from the files.</summary>
internal static class PrivateDataFolder
{
    /// <summary>The permissions of an existing folder are its owner's choice; <c>doctor</c> checks them.</summary>
    public static void Create(HostOptions options)
    {
        var isUsed = options.StorageType == StorageType.Local || (options.Has(Roles.Coordinator) && options.MetaType != MetaType.Etcd);
        try
        {
            if (options.Security.AuthorizationEnabled && isUsed && !Directory.Exists(options.DataFolder))
            {
                DurableFolders.CreatePrivate(options.DataFolder);
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException && !Directory.Exists(options.DataFolder))
        {
            // A server on a bucket can do without a folder. Any other reports this error itself, when it opens the folder.
        }
    }
}
