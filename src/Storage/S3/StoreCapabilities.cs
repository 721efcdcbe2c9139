using System.Text.Json.Serialization;
using MiniMilvus.Core.Errors;

namespace MiniMilvus.Storage.S3;

/// <summary>What the probe found out about a store; kept with the metadata, so that a store that changes its ways is noticed.</summary>
/// <param name="Store">The store as messages name it.</param>
/// <param name="Condition">The header that was tried, as "name: value".</param>
/// <param name="ReadsAfterWrites">Whether a get, a head and a list showed each write at once.</param>
/// <param name="Evidence">What was seen, in words.</param>
public sealed record StoreCapabilities(
    string Store, string Condition, ConditionalPuts ConditionalPuts, bool ReadsAfterWrites, string Evidence)
{
    private const int Newest = 1;

    /// <summary>For an absent property, generated JSON code uses a parameter's default but ignores the property's initializer.</summary>
    [JsonConstructor]
    internal StoreCapabilities(
        string store, string condition, ConditionalPuts conditionalPuts, bool readsAfterWrites, string evidence, int version = Newest)
        : this(store, condition, conditionalPuts, readsAfterWrites, evidence) => Version = version;

    /// <summary>Of the record's form. One without it is of before there were versions, and as version 1.</summary>
    [JsonPropertyOrder(-1)]
    public int Version { get; init; } = Newest;

    /// <summary>True when a lock outside the store must fence writers.</summary>
    [JsonIgnore]
    public bool NeedsLock => ConditionalPuts == ConditionalPuts.NotSupported;

    /// <summary>Returns itself if a log may be kept there, with a lock or without.</summary>
    /// <exception cref="MiniMilvusException">Invalid (NotSupported): the store would let two writers of one log both succeed, or hide what
    /// was written.</exception>
    public StoreCapabilities RequireSafe()
    {
        if (ConditionalPuts == ConditionalPuts.Ignored)
        {
            throw MiniMilvusException.Invalid(
                ErrorReason.NotSupported, $"{Store} accepts the condition '{Condition}' and ignores it ({Evidence}): "
                    + "two writers of one log would both succeed. Use a store or a profile that enforces the condition");
        }

        return ReadsAfterWrites
            ? this
            : throw MiniMilvusException.Invalid(ErrorReason.NotSupported,
                $"{Store} lacks read-after-write consistency ({Evidence}) and cannot be used");
    }

    public byte[] Encode() => VersionedJson.Encode(this);

    /// <exception cref="MiniMilvusException">Corrupted.</exception>
    public static StoreCapabilities Decode(ReadOnlySpan<byte> bytes) =>
        VersionedJson.Decode<StoreCapabilities>(bytes, "capabilities of the object store", r => r.Version, Newest);
}
