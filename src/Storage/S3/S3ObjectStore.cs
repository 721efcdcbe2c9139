using System.Buffers;
using System.Runtime.CompilerServices;
using System.Security.Cryptography;
using System.Text;
using Amazon.Runtime;
using Amazon.S3;
using Amazon.S3.Model;
using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Storage.S3;

/// <summary>
/// Objects in a bucket, through AWSSDK.S3; one call is one request (a list: one a page; MinIO's put bound to an ETag: two), never retried
/// here. A request without progress times out. A whole object is one put: multipart uploads are not used, for their commit is not
/// conditional everywhere. Only the store's own answer counts, and anything else is Unavailable (D3). So are rejected credentials and a
/// missing bucket once the store is open. A condition that the store does not implement is Invalid (reason NotSupported).
/// </summary>
public sealed class S3ObjectStore : IObjectStore, IDisposable
{
    private const long UnseenBytesMax = 64 * 1024 * 1024;
    private readonly AWSCredentials _credentials;
    private readonly AmazonS3Client _client;
    private readonly IDisposable _sockets;
    private readonly TimeProvider _time;
    private volatile bool _needsDigest;

    private S3ObjectStore(S3Options options, TimeProvider time)
    {
        Options = options.Validate();
        _time = time;
        _credentials = S3Client.CredentialsOf(options);
        (_client, _sockets) = S3Client.Create(options, _credentials, time);
    }

    public S3Options Options { get; }

    /// <summary>Opens the bucket, and creates it if the options allow. Failed requests are retried for a few seconds.</summary>
    /// <exception cref="MiniMilvusException">Invalid: the store rejects the settings. Unavailable: it does not answer.</exception>
    public static async ValueTask<S3ObjectStore> OpenAsync(S3Options options, TimeProvider time, CancellationToken ct)
    {
        var store = new S3ObjectStore(options, time);
        try
        {
            // AWSSDK has its own retries for obtaining credentials, so this step is not repeated.
            await store.RunAsync("open", "", _ => Task.FromResult(true), ct);
            await new StartupRetry(time).RunAsync(() => store.FindBucketAsync(ct), ct);
            return store;
        }
        catch
        {
            store.Dispose();
            throw;
        }
    }

    public async ValueTask<ObjectInfo> PutAsync(string key, ReadOnlySequence<byte> content, PutCondition condition, CancellationToken ct)
    {
        if (condition is PutCondition.IfMatch match && Options.Profile.MatchesAbsentKeys && await HeadAsync(key, ct) is null)
        {
            throw MiniMilvusException.Conflict(
                ErrorReason.Unspecified, $"put of '{key}': expected an object with the ETag {match.ETag}, found none");
        }

        // A put that was given up may still be sending for a moment: the stream ends with the call, and the signed hash refuses changed
        // bytes.
        using var deadline = new TransferDeadline(Options.TimeoutOf(content.Length), _time);
        using var stream = new SequenceStream(content) { OnRead = deadline.Advance };
        var request = new PutObjectRequest
        {
            BucketName = Options.Bucket,
            Key = KeyOf(key),
            InputStream = stream,
            AutoCloseStream = false,
            UseChunkEncoding = false,
            ContentType = "application/octet-stream",
            MD5Digest = _needsDigest ? DigestOf(content) : null,
        };
        S3Conditions.Add(request, condition, Options);
        try
        {
            var response = await RunAsync("put", key, deadline, condition, token => _client.PutObjectAsync(request, token), ct);
            return new ObjectInfo(key, content.Length, RequireETag("put", key, response.ETag));
        }
        catch (MiniMilvusException e) when (request.MD5Digest is null && S3Errors.AsksForDigest(e))
        {
            _needsDigest = true; // The bucket has a default retention period. Other buckets are spared the cost of the digest.
            return await PutAsync(key, content, condition, ct);
        }
    }

    /// <summary>
    /// Without a stored checksum the whole is asked for as a range, or else the client takes the ETag for an MD5: half the speed, and a
    /// failure where the ETag is something else.
    /// </summary>
    public ValueTask<ReadOnlyMemory<byte>> GetAsync(string key, CancellationToken ct) =>
        GetAsync(key, Options.Profile.StoresChecksums ? null : new ByteRange(0, long.MaxValue), ct);

    public async ValueTask<ReadOnlyMemory<byte>> GetRangeAsync(string key, long offset, long bytes, CancellationToken ct)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(offset);
        ArgumentOutOfRangeException.ThrowIfNegative(bytes);
        if (bytes > 0)
        {
            return await GetAsync(key, new ByteRange(offset, offset > long.MaxValue - bytes ? long.MaxValue : offset + bytes - 1), ct);
        }

        // HTTP has no empty range.
        return await HeadAsync(key, ct) is null ? throw ObjectKeys.NotFound(key) : ReadOnlyMemory<byte>.Empty;
    }

    /// <summary>
    /// Gets the first byte, which costs the same as a HEAD. The 404 of a HEAD has no body, so it could also mean a missing bucket or route.
    /// </summary>
    public async ValueTask<ObjectInfo?> HeadAsync(string key, CancellationToken ct)
    {
        try
        {
            var request = new GetObjectRequest { BucketName = Options.Bucket, Key = KeyOf(key), ByteRange = new ByteRange(0, 0) };
            using var found = await RunAsync("head", key, token => _client.GetObjectAsync(request, token), ct);
            return S3Ranges.ObjectBytes(found) is { } bytes
                ? new ObjectInfo(key, bytes, RequireETag("head", key, found.ETag))
                : throw MiniMilvusException.Unavailable(
                    $"head of '{key}' in {Options.Name}: expected a length, found '{found.ContentRange}'");
        }
        catch (MiniMilvusException e) when (S3Errors.CodeOf(e) == "InvalidRange")
        {
            // The object is empty.
            var found = await RunAsync("head", key,
                token => _client.GetObjectMetadataAsync(Options.Bucket, KeyOf(key), token), ct);
            return new ObjectInfo(key, found.ContentLength, RequireETag("head", key, found.ETag));
        }
        catch (MiniMilvusException e) when (e.Kind == ErrorKind.NotFound)
        {
            return null;
        }
    }

    public IAsyncEnumerable<ObjectInfo> ListAsync(string prefix, CancellationToken ct) => ListAsync(prefix, "", ct);

    public async IAsyncEnumerable<ObjectInfo> ListAsync(string prefix, string after, [EnumeratorCancellation] CancellationToken ct)
    {
        ObjectKeys.CheckPrefix(prefix);
        var order = new OrdinalRuns();
        var pages = new S3Pages(Options, prefix);
        var start = after.Length == 0 ? null : Options.Prefix + OrdinalRuns.BeginningOf(after);
        string? token = null;
        do
        {
            var page = await ListPageAsync(Options.Prefix + prefix, Options.ListPageKeys, start, token, ct);
            pages.Check(page, token);
            foreach (var found in page.S3Objects ?? [])
            {
                // "folder/" is what consoles leave to show a folder; no key of ours ends so.
                if (!found.Key.EndsWith('/'))
                {
                    foreach (var next in order.Add(new ObjectInfo(found.Key[Options.Prefix.Length..], found.Size!.Value, ETag(found.ETag))))
                    {
                        if (string.CompareOrdinal(next.Key, after) > 0)
                        {
                            yield return next;
                        }
                    }
                }
            }

            token = page.IsTruncated == true ? page.NextContinuationToken : null;
        }
        while (token is not null);

        foreach (var rest in order.Flush())
        {
            if (string.CompareOrdinal(rest.Key, after) > 0)
            {
                yield return rest;
            }
        }
    }

    public async ValueTask DeleteAsync(string key, CancellationToken ct)
    {
        try
        {
            var request = new DeleteObjectRequest { BucketName = Options.Bucket, Key = KeyOf(key) };
            await RunAsync("delete", key, token => _client.DeleteObjectAsync(request, token), ct);
        }
        catch (MiniMilvusException e) when (e.Kind == ErrorKind.NotFound)
        {
            // Some servers say so; absent is fine.
        }
    }

    public void Dispose()
    {
        _client.Dispose();
        _sockets.Dispose();
    }

    /// <summary>Counts only those on the first page of versions.</summary>
    internal async Task<int> CountDeleteMarkersAsync(CancellationToken ct)
    {
        var request = new ListVersionsRequest { BucketName = Options.Bucket, Prefix = Options.Prefix, MaxKeys = Options.ListPageKeys };
        var page = await RunAsync("list", Options.Prefix, token => _client.ListVersionsAsync(request, token), ct);
        return page.Versions?.Count(version => version.IsDeleteMarker == true) ?? 0;
    }

    private static string DigestOf(ReadOnlySequence<byte> content)
    {
        using var stream = new ReadOnlySequenceStream(content);
        return Convert.ToBase64String(CryptographicOperations.HashData(HashAlgorithmName.MD5, stream));
    }

    private async ValueTask<ListObjectsV2Response> FindBucketAsync(CancellationToken ct)
    {
        try
        {
            return await ListPageAsync(Options.Prefix, 1, null, null, ct);
        }
        catch (MiniMilvusException e) when (Options.CreatesBucket && S3Errors.CodeOf(e) == "NoSuchBucket")
        {
            // The reply to a creation is an empty 200, which proves nothing.
            await CreateBucketAsync(ct);
            return await ListPageAsync(Options.Prefix, 1, null, null, ct);
        }
    }

    private async ValueTask CreateBucketAsync(CancellationToken ct)
    {
        try
        {
            await RunAsync("create", Options.Bucket,
                token => _client.PutBucketAsync(new PutBucketRequest { BucketName = Options.Bucket }, token), ct);
        }
        catch (MiniMilvusException e) when (S3Errors.CodeOf(e) == "BucketAlreadyOwnedByYou")
        {
            // Another process of ours was quicker.
        }
    }

    private static string ETag(string? etag) => etag?.Trim('"') ?? "";

    /// <summary>The value is opaque: with KMS encryption it is not the content's MD5. Weak ETags come from web servers.</summary>
    private string RequireETag(string operation, string key, string? etag) =>
        ETag(etag) is { Length: > 0 } value && !value.StartsWith("W/", StringComparison.Ordinal)
            ? value
            : throw MiniMilvusException.Unavailable(
                $"{operation} of '{key}' in {Options.Name}: expected the object's ETag, found {etag ?? "none"}");

    private string KeyOf(string key)
    {
        ObjectKeys.Check(key);
        var full = Options.Prefix + key;
        return Encoding.UTF8.GetByteCount(full) <= ObjectKeys.BytesMax
            ? full
            : throw MiniMilvusException.Invalid(
                $"object key '{key}': with the root path '{Options.RootPath}' it has more than {ObjectKeys.BytesMax} bytes");
    }

    private async ValueTask<ReadOnlyMemory<byte>> GetAsync(string key, ByteRange? range, CancellationToken ct)
    {
        var request = new GetObjectRequest { BucketName = Options.Bucket, Key = KeyOf(key), ByteRange = range };
        try
        {
            using var response = await RunAsync("get", key, token => _client.GetObjectAsync(request, token), ct);
            RequireETag("get", key, response.ETag);
            S3Ranges.Check(response, range, key, Options);
            using var deadline = new TransferDeadline(Options.TimeoutOf(response.ContentLength), _time);
            return await RunAsync("get", key, deadline, null, token => ReadAsync(key, response, deadline, token), ct);
        }
        catch (MiniMilvusException e) when (range is not null && S3Errors.CodeOf(e) == "InvalidRange")
        {
            return ReadOnlyMemory<byte>.Empty; // it exists and is no longer than the offset
        }
    }

    private async Task<ReadOnlyMemory<byte>> ReadAsync(
        string key, GetObjectResponse response, TransferDeadline deadline, CancellationToken ct)
    {
        if (response.ContentLength > Array.MaxLength)
        {
            throw MiniMilvusException.Invalid($"object '{key}' has {response.ContentLength} bytes: read it in ranges");
        }

        // What the server says is believed as it comes true: it costs no memory before.
        var buffer = GC.AllocateUninitializedArray<byte>((int)Math.Min(response.ContentLength, UnseenBytesMax));
        var read = 0;
        while (read < buffer.Length && await response.ResponseStream.ReadAsync(buffer.AsMemory(read), ct) is > 0 and var received)
        {
            read += received;
            deadline.Advance(received);
            if (read == buffer.Length)
            {
                Array.Resize(ref buffer, (int)Math.Min(response.ContentLength, 4L * buffer.Length));
            }
        }

        // also where the checksum is verified
        var more = read == buffer.Length ? await response.ResponseStream.ReadAsync(new byte[1], ct) : 0;
        return read == buffer.Length && more == 0
            ? buffer
            : throw MiniMilvusException.Unavailable(
                $"get of '{key}' in {Options.Name}: expected {response.ContentLength} bytes, found {(more > 0 ? "more" : read)}");
    }

    private ValueTask<ListObjectsV2Response> ListPageAsync(string prefix, int keys, string? after, string? token, CancellationToken ct)
    {
        var request = new ListObjectsV2Request
        {
            BucketName = Options.Bucket, Prefix = prefix, MaxKeys = keys, StartAfter = after, ContinuationToken = token,
        };
        return RunAsync("list", prefix, t => _client.ListObjectsV2Async(request, t), ct);
    }

    private async ValueTask<T> RunAsync<T>(string operation, string key, Func<CancellationToken, Task<T>> call, CancellationToken ct)
    {
        using var deadline = new TransferDeadline(Options.RequestTimeout, _time);
        return await RunAsync(operation, key, deadline, condition: null, call, ct);
    }

    private async ValueTask<T> RunAsync<T>(string operation, string key, TransferDeadline deadline, PutCondition? condition,
        Func<CancellationToken, Task<T>> call, CancellationToken ct)
    {
        ct.ThrowIfCancellationRequested();
        using var either = CancellationTokenSource.CreateLinkedTokenSource(ct, deadline.Token);
        if (_credentials is AmbientCredentials ambient)
        {
            await ambient.RefreshAsync(either.Token, ct);
        }

        try
        {
            return await call(either.Token);
        }
        catch (Exception e)
        {
            if (S3Errors.Translate(e, Options, operation, key, condition, ct) is { } translated)
            {
                throw translated;
            }

            throw;
        }
    }
}
