namespace MiniMilvus.Course;

/// <summary>
/// One directory on a disk. As with a real file system, a change is visible at once but durable only after a sync. A power cut may keep
/// none, all or any part of what was not synced. Any call may throw <see cref="IOException"/>. Calls that are in progress at the same
/// time may be carried out in any order.
/// </summary>
public sealed class Disk
{
    private readonly IMachine _machine;

    internal Disk(IMachine machine) => _machine = machine;

    private IFileSystem Files => _machine.Files;

    public Task<bool> ExistsAsync(string file) =>
        _machine.CallAsync(Link.Disk, $"looks for {file}", () => Files.Read(file) is not null, found => found ? "found" : "absent");

    /// <summary>The whole file. A file that does not exist reads as empty.</summary>
    public Task<byte[]> ReadAsync(string file) =>
        _machine.CallAsync(Link.Disk, $"reads {file}", () => Files.Read(file) ?? [], bytes => $"{bytes.Length} bytes");

    /// <summary>Creates the file if it does not exist, even if there are no bytes to append.</summary>
    public Task AppendAsync(string file, byte[] bytes) => _machine.CallAsync(
        Link.Disk, bytes.Length == 0 ? $"creates {file}" : $"appends {bytes.Length} bytes to {file}", () => Files.Append(file, bytes));

    public Task TruncateAsync(string file, int length) =>
        _machine.CallAsync(Link.Disk, $"truncates {file} to {length} bytes", () => Files.Truncate(file, length));

    public Task DeleteAsync(string file) => _machine.CallAsync(Link.Disk, $"deletes {file}", () => Files.Delete(file));

    /// <summary>Makes the file's content durable, but not its name. If it fails, the unsynced content may be gone.</summary>
    public Task SyncAsync(string file) => _machine.CallAsync(Link.Disk, $"syncs {file}", () => Files.Sync(file));

    /// <summary>Makes the creation and deletion of files durable.</summary>
    public Task SyncDirectoryAsync() => _machine.CallAsync(Link.Disk, "syncs the directory", Files.SyncDirectory);
}
