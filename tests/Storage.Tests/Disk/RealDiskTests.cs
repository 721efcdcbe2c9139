using MiniMilvus.Storage.Disk;

namespace MiniMilvus.Storage.Tests.Disk;

/// <summary>Files open for writing share a bounded number of descriptors, and nobody who writes them can tell.</summary>
public sealed class RealDiskTests
{
    private static readonly CancellationToken Never = CancellationToken.None;

    [Fact]
    public async Task More_files_are_written_than_descriptors_are_held()
    {
        Tools.RequireLinux();
        var folder = new TemporaryFolder();
        var disk = new RealDisk(folder.Path, writingMax: 3);
        var files = new List<IDiskFile>();
        for (var i = 0; i < 20; i++)
        {
            files.Add(await disk.OpenAsync($"file-{i}", DiskOpenMode.CreateNew, Never));
        }

        for (var round = 0; round < 3; round++)
        {
            for (var i = 0; i < files.Count; i++)
            {
                await files[i].WriteAtAsync(round, new[] { (byte)(i + round) }, Never);
                await files[i].FlushAsync(Never);
            }
        }

        Assert.InRange(Held(folder.Path), 1, 3);
        for (var i = 0; i < files.Count; i++)
        {
            Assert.Equal([(byte)i, (byte)(i + 1), (byte)(i + 2)], File.ReadAllBytes(Path.Combine(folder.Path, $"file-{i}")));
            await files[i].DisposeAsync();
            await Assert.ThrowsAsync<ObjectDisposedException>(() => files[i].FlushAsync(Never).AsTask());
        }

        Assert.Equal(0, Held(folder.Path));
        folder.Delete();
    }

    [Fact]
    public async Task A_file_keeps_its_descriptor_until_a_flush_has_covered_its_bytes()
    {
        Tools.RequireLinux();
        var folder = new TemporaryFolder();
        var disk = new RealDisk(folder.Path, writingMax: 0);
        await using var file = await disk.OpenAsync("file", DiskOpenMode.CreateNew, Never);
        Assert.Equal(0, Held(folder.Path));
        await file.WriteAtAsync(0, new byte[10], Never);
        Assert.Equal(1, Held(folder.Path));
        await file.FlushAsync(Never);
        Assert.Equal(0, Held(folder.Path));
        folder.Delete();
    }

    [Theory]
    [InlineData(16 * 1024 * 1024)]
    [InlineData((17 * 1024 * 1024) + 5)]
    public async Task A_transfer_that_is_made_in_steps_loses_and_moves_no_byte(int length)
    {
        var folder = new TemporaryFolder();
        var bytes = new byte[length];
        new Random(length).NextBytes(bytes);
        var disk = new RealDisk(folder.Path);
        await using var file = await disk.OpenAsync("file", DiskOpenMode.CreateNew, Never);
        await file.WriteAtAsync(3, bytes, Never);
        ReadOnlyMemory<byte>[] parts = [bytes.AsMemory(0, 7), bytes, bytes.AsMemory(7)];
        await file.WriteAtAsync(3 + length, parts, Never);
        var read = new byte[(3 * length) + 4];
        Assert.Equal((3 * length) + 3, await file.ReadAtAsync(0, read, Never));
        Assert.True(read.AsSpan(3, length).SequenceEqual(bytes));
        Assert.True(read.AsSpan(3 + length, 7).SequenceEqual(bytes.AsSpan(0, 7)));
        Assert.True(read.AsSpan(10 + length, length).SequenceEqual(bytes));
        Assert.True(read.AsSpan(10 + (2 * length), length - 7).SequenceEqual(bytes.AsSpan(7)));
        folder.Delete();
    }

    /// <summary>.NET calls fuse.glusterfs, fuse.juicefs, virtiofs and smb3 "Unknown".</summary>
    [Theory]
    [InlineData(DriveType.Fixed, false)]
    [InlineData(DriveType.Ram, false)]
    [InlineData(DriveType.Network, true)]
    [InlineData(DriveType.Unknown, true)]
    public void A_drive_that_dotnet_does_not_know_may_be_anothers_too(DriveType type, bool expected) =>
        Assert.Equal(expected, RealDisk.MayChangeElsewhere(type));

    /// <summary>A page of a file on a mount that has gone away cannot be read, and to touch it ends the process.</summary>
    [Theory, InlineData(true), InlineData(false)]
    public async Task A_view_is_memory_where_the_file_may_go_away(bool isRemote)
    {
        var folder = new TemporaryFolder();
        var disk = new RealDisk(folder.Path, isRemote: isRemote);
        await File.WriteAllBytesAsync(Path.Combine(folder.Path, "file"), [1, 2, 3]);
        await using var file = await disk.OpenAsync("file", DiskOpenMode.Read, Never);
        using var view = await file.ViewAsync(Never);
        Assert.Equal([1, 2, 3], view.Bytes.ToArray());
        Assert.Equal(!isRemote, view.IsMapped);
        folder.Delete();
    }

    [Fact]
    public void A_spent_quota_is_a_full_disk()
    {
        var quota = new IOException("Disk quota exceeded", OperatingSystem.IsMacOS() ? 69 : 122);
        Assert.True(DiskErrors.IsNoSpace(quota) || OperatingSystem.IsWindows());
        Assert.False(DiskErrors.IsNoSpace(new IOException("Input/output error", 5)));
    }

    /// <summary>By way of the page cache alone, of a thread, and of both.</summary>
    [Theory]
    [InlineData(0, 1_000_000)]
    [InlineData(777, 1024 * 1024)]
    [InlineData(2_999_000, 1024 * 1024)]
    [InlineData(100, 2_000_000)]
    [InlineData(3_000_000, 500_000)]
    [InlineData(5_000_000, 500_000)]
    public async Task A_read_of_any_size_gives_what_is_there_up_to_the_end(int offset, int bytes)
    {
        var folder = new TemporaryFolder();
        var content = new byte[3_000_000];
        new Random(1).NextBytes(content);
        await using var file = await new RealDisk(folder.Path).OpenAsync("file", DiskOpenMode.CreateNew, Never);
        await file.WriteAtAsync(0, content, Never);
        var to = new byte[bytes];
        var read = await file.ReadAtAsync(offset, to, Never);
        Assert.Equal(Math.Clamp(content.Length - offset, 0, bytes), read);
        Assert.Equal(content.AsSpan(Math.Min(offset, content.Length), read), to.AsSpan(0, read));
        folder.Delete();
    }

    [Fact]
    public void Failed_flush_throws()
    {
        Tools.RequireLinux();
        using var device = File.OpenHandle("/dev/null", FileMode.Open, FileAccess.Write, FileShare.ReadWrite);
        var error = Assert.Throws<IOException>(() => NativeMethods.FlushData(device, "/dev/null"));
        Assert.StartsWith("fdatasync /dev/null failed", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Unc_path_is_a_network_drive() => Assert.Equal(DriveType.Network, RealDisk.DriveTypeOf(@"\\server\share\data"));

    private static int Held(string folder) =>
        Directory.EnumerateFileSystemEntries("/proc/self/fd").Count(fd => TargetOf(fd).StartsWith(folder, StringComparison.Ordinal));

    private static string TargetOf(string descriptor)
    {
        try
        {
            return File.ResolveLinkTarget(descriptor, false)?.FullName ?? "";
        }
        catch (IOException)
        {
            return ""; // another test's, closed meanwhile
        }
    }
}
