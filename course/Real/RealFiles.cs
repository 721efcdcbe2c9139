using System.Runtime.InteropServices;
using System.Text;
using Microsoft.Win32.SafeHandles;

namespace MiniMilvus.Course.Real;

/// <summary>A real directory, with real syncs.</summary>
internal sealed class RealFiles(string folder) : IFileSystem, IValues
{
    public IEnumerable<string> Keys => Directory.GetFiles(folder).Select(path => Path.GetFileName(path).Replace('+', '/'));

    /// <summary>A value is replaced atomically: written under another name, synced, and renamed.</summary>
    public string? this[string key]
    {
        get => Read(NameOf(key)) is { } bytes ? Encoding.UTF8.GetString(bytes) : null;
        set
        {
            if (value is null)
            {
                Delete(NameOf(key));
            }
            else
            {
                File.WriteAllText(PathOf(".next"), value);
                Sync(".next");
                File.Move(PathOf(".next"), PathOf(NameOf(key)), overwrite: true);
            }

            SyncDirectory();
        }
    }

    public byte[]? Read(string file) => File.Exists(PathOf(file)) ? File.ReadAllBytes(PathOf(file)) : null;

    public void Append(string file, byte[] bytes) => File.AppendAllBytes(PathOf(file), bytes);

    public void Truncate(string file, int length)
    {
        using var handle = File.OpenHandle(PathOf(file), FileMode.Open, FileAccess.Write);
        RandomAccess.SetLength(handle, length);
    }

    public void Delete(string file) => File.Delete(PathOf(file));

    public void Sync(string file)
    {
        if (File.Exists(PathOf(file)))
        {
            using var handle = File.OpenHandle(PathOf(file), FileMode.Open, FileAccess.Write);
            Flush(handle, PathOf(file));
        }
    }

    /// <summary>.NET cannot open a directory. Windows has no such sync; NTFS journals directory changes.</summary>
    public void SyncDirectory()
    {
        if (!OperatingSystem.IsWindows())
        {
            var descriptor = Open(Encoding.UTF8.GetBytes(folder + '\0'), 0);
            using var handle = descriptor >= 0
                ? new SafeFileHandle(descriptor, ownsHandle: true)
                : throw new IOException($"cannot open {folder}: {Marshal.GetLastPInvokeErrorMessage()}");
            Flush(handle, folder);
        }
    }

    /// <summary>RandomAccess.FlushToDisk is not used, because it ignores errors such as EIO.</summary>
    private static void Flush(SafeFileHandle handle, string path)
    {
        // On macOS, fsync leaves the data in the drive's cache.
        const int Interrupted = 4, FullSync = 51;
        while (OperatingSystem.IsWindows() ? !FlushFileBuffers(handle)
            : (OperatingSystem.IsMacOS() ? Control(handle, FullSync) : FSync(handle)) != 0)
        {
            if (OperatingSystem.IsWindows() || Marshal.GetLastPInvokeError() != Interrupted)
            {
                throw new IOException($"cannot sync {path}: {Marshal.GetLastPInvokeErrorMessage()}");
            }
        }
    }

    private static string NameOf(string key) => key.Replace('/', '+');

    private string PathOf(string file) => Path.Combine(folder, NameOf(file));

    [DllImport("libc", EntryPoint = "open", SetLastError = true)]
    private static extern int Open(byte[] path, int flags);

    [DllImport("libc", EntryPoint = "fsync", SetLastError = true)]
    private static extern int FSync(SafeFileHandle file);

    [DllImport("libc", EntryPoint = "fcntl", SetLastError = true)]
    private static extern int Control(SafeFileHandle file, int command);

    [DllImport("kernel32", SetLastError = true)]
    private static extern bool FlushFileBuffers(SafeFileHandle file);
}
