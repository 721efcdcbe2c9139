using System.Buffers;
using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Disk;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Storage.Tests.Disk;

/// <summary>Real files, mapped.</summary>
public sealed class FileViewTests : IDisposable
{
    private static readonly byte[] s_content = [.. Enumerable.Range(0, 3_000_000).Select(i => (byte)(i * 31))];
    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Delete();

    [Fact]
    public async Task An_object_is_mapped_whole_and_stays_as_it_was_when_its_key_is_put_again_or_deleted()
    {
        var store = await OpenAsync();
        using var view = await store.ViewAsync("a", default);
        Assert.True(view.IsMapped);
        var error = await Record.ExceptionAsync(
            async () => await store.PutAsync("a", new ReadOnlySequence<byte>(new byte[] { 1 }), PutCondition.Always, default));

        // A Windows file system without POSIX renames rejects the put, and must then keep the old object.
        Assert.True(error is null || (OperatingSystem.IsWindows() && error is MiniMilvusException { Kind: ErrorKind.Unavailable }));
        using (var second = await store.ViewAsync("a", default))
        {
            Assert.Equal(error is null ? [1] : s_content, second.Bytes.ToArray());
        }

        await store.DeleteAsync("a", default);
        Assert.True(view.Bytes.Span.SequenceEqual(s_content));
    }

    [Fact]
    public async Task Views_share_one_mapping_unless_the_file_has_changed()
    {
        var store = await OpenAsync();
        using var first = await store.ViewAsync("a", default);
        using var second = await store.ViewAsync("a", default);
        Assert.True(first.Bytes.Span == second.Bytes.Span);
        first.Dispose();
        first.Dispose();

        byte[] changed = [.. s_content[..^1], 0];
        await store.DeleteAsync("a", default);
        await store.PutAsync("a", new ReadOnlySequence<byte>(changed), PutCondition.Absent, default);
        using var third = await store.ViewAsync("a", default);
        Assert.True(third.Bytes.Span.SequenceEqual(changed));
        Assert.True(second.Bytes.Span.SequenceEqual(s_content));
    }

    [Fact]
    public async Task Concurrent_views_share_one_mapping()
    {
        var store = await OpenAsync();
        for (var round = 0; round < 20; round++)
        {
            var views = await Task.WhenAll(Enumerable.Range(0, 4).Select(_ => Task.Run(() => store.ViewAsync("a", default).AsTask())));
            Assert.All(views, view => Assert.True(view.Bytes.Span == views[0].Bytes.Span));
            Array.ForEach(views, view => view.Dispose());
        }
    }

    [Fact]
    public async Task Bytes_that_are_pinned_stay_mapped_although_the_view_is_gone_and_unpinned_ones_cannot_be_reached()
    {
        var view = await (await OpenAsync()).ViewAsync("a", default);
        var pin = view.Bytes[64..].Pin();
        view.Dispose();
        Assert.True(Same(pin));
        Assert.Throws<ObjectDisposedException>(() => view.Bytes.Span.Length);

        pin.Dispose();
        if (OperatingSystem.IsLinux())
        {
            Assert.DoesNotContain(
                await File.ReadAllLinesAsync("/proc/self/maps"), line => line.Contains(_folder.Path, StringComparison.Ordinal));
        }
    }

    [Fact]
    public async Task Deleting_a_mapped_object_frees_its_key_and_folder_at_once_and_its_space_after_the_view()
    {
        var disk = new RealDisk(_folder.Path);
        var store = await LocalObjectStore.OpenAsync(disk, "objects", default);
        await store.PutAsync("segment/a", new ReadOnlySequence<byte>(s_content), PutCondition.Absent, default);
        using (var view = await store.ViewAsync("segment/a", default))
        {
            await store.DeleteAsync("segment/a", default);
            Assert.DoesNotContain("segment", await disk.ListFoldersAsync("objects", default));
            Assert.Empty(await disk.ListFilesAsync("", default));
            await store.PutAsync("segment/a", new ReadOnlySequence<byte>(new byte[1]), PutCondition.Absent, default);
            Assert.True(view.Bytes.Span.SequenceEqual(s_content));
        }

        await store.DeleteAsync("segment/a", default);
        Assert.Empty(Directory.GetFiles(_folder.Path, "*", SearchOption.AllDirectories));
    }

    [Fact]
    public async Task Mapped_object_holds_no_descriptor()
    {
        Tools.RequireLinux();
        using var view = await (await OpenAsync()).ViewAsync("a", default);

        Assert.True(view.IsMapped);
        Assert.DoesNotContain(Directory.GetFiles("/proc/self/fd"), IsObject);
        Assert.True(view.Bytes.Span.SequenceEqual(s_content));

        bool IsObject(string descriptor) => new FileInfo(descriptor).LinkTarget == Path.Combine(_folder.Path, "objects", "a");
    }

    [Fact]
    public async Task Mapping_beyond_the_limit_of_the_process_is_an_error_that_names_the_setting()
    {
        using var view = await (await OpenAsync()).ViewAsync("a", default);
        using var file = File.OpenHandle(Path.Combine(_folder.Path, "objects", "a"), share: FileShare.ReadWrite | FileShare.Delete);

        Assert.Contains("vm.max_map_count", Assert.Throws<IOException>(() => new MappedPages(file, 1, countMax: 1)).Message);
    }

    private static unsafe bool Same(MemoryHandle pin) =>
        new ReadOnlySpan<byte>(pin.Pointer, s_content.Length - 64).SequenceEqual(s_content.AsSpan(64));

    private async Task<LocalObjectStore> OpenAsync()
    {
        var store = await LocalObjectStore.OpenAsync(new RealDisk(_folder.Path), "objects", default);
        await store.PutAsync("a", new ReadOnlySequence<byte>(s_content), PutCondition.Always, default);
        return store;
    }
}
