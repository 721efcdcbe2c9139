using System.Reflection;
using System.Reflection.Metadata;
using System.Reflection.PortableExecutable;
using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace MiniMilvus.Rag.Embedding;

/// <summary>
/// Reads an embedded resource from its assembly's file. A resource stream reads the mapped assembly instead, whose pages then stay
/// resident: 90 MB for the sentence model.
/// </summary>
internal sealed class ResourceFile : IDisposable
{
    private readonly SafeFileHandle _file;
    private readonly long _start;

    public ResourceFile(Assembly assembly, string name)
    {
        using var image = new PEReader(File.OpenRead(assembly.Location));
        var metadata = image.GetMetadataReader();
        var resource = metadata.ManifestResources.Select(metadata.GetManifestResource).Single(r => metadata.GetString(r.Name) == name);
        image.PEHeaders.TryGetDirectoryOffset(image.PEHeaders.CorHeader!.ResourcesDirectory, out var resources);
        _file = File.OpenHandle(assembly.Location, share: FileShare.Read | FileShare.Delete);
        _start = resources + resource.Offset + sizeof(int);
        Length = Read<int>(-sizeof(int), 1)[0]; // The length precedes the content.
    }

    public int Length { get; }

    public T[] Read<T>(int offset, int count) where T : unmanaged
    {
        var values = new T[count];
        Read(offset, values.AsSpan());
        return values;
    }

    public void Read<T>(int offset, Span<T> values) where T : unmanaged
    {
        var bytes = MemoryMarshal.AsBytes(values);
        for (var done = 0; done < bytes.Length;)
        {
            var read = RandomAccess.Read(_file, bytes[done..], _start + offset + done);
            done += read > 0 ? read : throw new EndOfStreamException("The model's file is truncated.");
        }
    }

    public void Dispose() => _file.Dispose();
}
