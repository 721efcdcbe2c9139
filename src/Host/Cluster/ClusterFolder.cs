using System.Net.Sockets;
using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Disk;

namespace MiniMilvus.Host.Cluster;

/// <summary>The supervisor's lock, control socket and node logs, in <c>cluster/</c> of the data folder.</summary>
internal sealed class ClusterFolder(string dataFolder)
{
    public string Data { get; } = Path.GetFullPath(dataFolder);

    public string SocketFile => Path.Combine(Root, "control");

    private string Root => Path.Combine(Data, "cluster");

    /// <summary>A socket path has about 100 bytes at most, so a relative path is used if it is shorter.</summary>
    public UnixDomainSocketEndPoint Socket()
    {
        var path = new[] { SocketFile, Path.GetRelativePath(".", SocketFile) }.MinBy(p => p.Length)!;
        try
        {
            return new(path);
        }
        catch (ArgumentOutOfRangeException)
        {
            throw MiniMilvusException.Invalid($"control socket {SocketFile}: expected a path of at most 100 bytes; "
                + "use a shorter --data, or run the command from a directory near it");
        }
    }

    public string LogOf(string node) => Path.Combine(Root, $"{node}.log");

    public IReadOnlyList<string> NodesWithLogs() => Directory.Exists(Root)
        ? [.. Directory.GetFiles(Root, "*.log").Select(f => Path.GetFileNameWithoutExtension(f)).Order(StringComparer.Ordinal)]
        : [];

    /// <summary>Locks out a second supervisor, and closes the directory to other users. Errors: Conflict if the folder is in use.</summary>
    public FolderLock Acquire()
    {
        DurableFolders.CreatePrivate(Root);
        FolderLock held;
        try
        {
            held = FolderLock.Acquire(Root);
        }
        catch (MiniMilvusException e) when (e.Kind == ErrorKind.Conflict)
        {
            throw MiniMilvusException.Conflict(
                e.Reason, $"a cluster is already running in {Data}; stop it with `minimilvus cluster down`, or choose another --data");
        }

        try
        {
            // If a single server owned the metadata, both coordinators would stand by for it.
            if (Path.Combine(Data, "meta") is var meta && Directory.Exists(meta))
            {
                FolderLock.Acquire(meta).Dispose();
            }

            return held;
        }
        catch
        {
            held.Dispose();
            throw;
        }
    }
}
