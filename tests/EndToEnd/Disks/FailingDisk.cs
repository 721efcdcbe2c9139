namespace MiniMilvus.EndToEnd;

/// <summary>
/// An ext4 of a test's own on a loop device. "abort" is what the kernel does when it meets an error of the device: the file system is
/// read-only from one moment to the next, also for who has its files open, until it is mounted again.
/// </summary>
internal sealed class FailingDisk : IAsyncDisposable
{
    private static readonly TimeSpan s_bound = TimeSpan.FromSeconds(30);
    private readonly DataFolder _folder = new(isUnderTest: false);

    private FailingDisk() => Directory.CreateDirectory(Place);

    public string Data => Path.Combine(Place, "data");

    private string Place => Path.Combine(_folder.Path, "disk");

    private string Image => Path.Combine(_folder.Path, "image");

    public static async Task<FailingDisk> MountAsync(long bytes)
    {
        Tools.Require("mount", "mkfs.ext4");
        Assert.SkipUnless(Environment.IsPrivilegedProcess, "cannot mount a file system: requires root");
        var disk = new FailingDisk();
        try
        {
            await using (var image = File.Create(disk.Image))
            {
                image.SetLength(bytes);
            }

            await RunAsync("mkfs.ext4", "-q", disk.Image);
            var (code, output) = await Tools.RunAsync(s_bound, "mount", ["-o", "loop,errors=remount-ro", disk.Image, disk.Place]);
            Assert.SkipUnless(code == 0, $"cannot mount a file system: {output.Trim()}"); // A container may forbid it to root too.
            return disk;
        }
        catch
        {
            disk._folder.Dispose();
            throw;
        }
    }

    public Task TurnReadOnlyAsync() => RunAsync("mount", "-o", "remount,abort", Place);

    /// <summary>Nobody may have a file open: as an operator does when the device is well again.</summary>
    public async Task MountAgainAsync()
    {
        await RunAsync("umount", Place);
        await RunAsync("mount", "-o", "loop", Image, Place);
    }

    public async ValueTask DisposeAsync()
    {
        try
        {
            await RunAsync("umount", "-l", Place);
        }
        finally
        {
            _folder.Dispose();
        }
    }

    private static async Task RunAsync(string program, params string[] arguments)
    {
        var (code, output) = await Tools.RunAsync(s_bound, program, arguments);
        Assert.True(code == 0, $"{program} {string.Join(' ', arguments)}: {output}");
    }
}
