using MiniMilvus.Core.Errors;

namespace MiniMilvus.Storage.Disk;

/// <summary>
/// What an <see cref="IOException"/> means to whoever uses a disk: the one place where it becomes a <see cref="MiniMilvusException"/>.
/// </summary>
public static class DiskErrors
{
    internal const int NoSpaceOnUnix = 28;
    private const int UnreadableOnUnix = 5;
    private const int ReadOnlyOnUnix = 30;
    private const int TooManyFilesOnUnix = 24;
    private const int ReadOnlyOnWindows = unchecked((int)0x80070013);
    private const int UnreadableOnWindows = unchecked((int)0x80070017); // its checksum fails

    /// <summary>A user's or a folder's quota is spent, which is the same to whoever writes.</summary>
    private static readonly int s_quota = OperatingSystem.IsMacOS() ? 69 : 122;

    private const int DiskFullOnWindows = unchecked((int)0x80070070);
    private const int HandleDiskFullOnWindows = unchecked((int)0x80070027);

    public static bool IsNoSpace(IOException error) =>
        error.HResult is NoSpaceOnUnix or DiskFullOnWindows or HandleDiskFullOnWindows
            || (error.HResult == s_quota && !OperatingSystem.IsWindows());

    /// <summary>The same of a system call's error number.</summary>
    internal static bool IsNoSpaceOnUnix(int error) => error == NoSpaceOnUnix || error == s_quota;

    public static bool IsReadOnly(IOException error) => error.HResult == (OperatingSystem.IsWindows() ? ReadOnlyOnWindows : ReadOnlyOnUnix);

    public static IOException NoSpace(string what) => new($"no space left on the disk: {what}", NoSpaceOnUnix);

    public static IOException Unreadable(string what) =>
        new($"the disk cannot read it: {what}", OperatingSystem.IsWindows() ? UnreadableOnWindows : UnreadableOnUnix);

    /// <summary>
    /// Whether what is stored there is lost, as in a bad sector. Over a network the same error may mean a server that is away.
    /// </summary>
    public static bool IsDamage(IOException error, bool isRemote) =>
        !isRemote && error.HResult == (OperatingSystem.IsWindows() ? UnreadableOnWindows : UnreadableOnUnix);

    /// <summary>Corrupted when the disk has lost what was to be read; else Unavailable.</summary>
    public static MiniMilvusException OfRead(IOException error, string what, bool isRemote) =>
        IsDamage(error, isRemote) ? MiniMilvusException.Corrupted($"{what}: {error.Message}", error) : ToUnavailable(error, what);

    /// <summary>Unavailable, with DiskFull as its reason when that is what happened.</summary>
    public static MiniMilvusException ToUnavailable(IOException error, string what) =>
        MiniMilvusException.Unavailable(IsNoSpace(error) ? ErrorReason.DiskFull : ErrorReason.NotReady, $"{what}: {error.Message}"
            + (error.HResult == TooManyFilesOnUnix ? "; raise the limit on open files (ulimit -n)" : ""), error);
}
