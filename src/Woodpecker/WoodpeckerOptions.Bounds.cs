using System.ComponentModel.DataAnnotations;
using System.Globalization;
using System.Reflection;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Time;

namespace MiniMilvus.Woodpecker;

/// <summary>
/// Validation of the settings. Settings loaded from a configuration are checked for ranges and conflicts. Options passed directly to the
/// engine are checked only for values that must be positive.
/// </summary>
public sealed partial record WoodpeckerOptions : IValidatableObject
{
    /// <summary>Reports conflicting settings, each with the property name and the expected value.</summary>
    public IEnumerable<ValidationResult> Validate(ValidationContext validationContext)
    {
        if (PreallocateBytesFirst > PreallocateBytesMax)
        {
            yield return ExceedsBoundError(nameof(PreallocateBytesFirst), nameof(PreallocateBytesMax), PreallocateBytesMax);
        }

        if (ForeignPollInterval > ForeignPollIntervalMax)
        {
            yield return ExceedsBoundError(nameof(ForeignPollInterval), nameof(ForeignPollIntervalMax), ForeignPollIntervalMax);
        }

        if (EntryBytesMax > UnackedBytesMax)
        {
            // A larger entry would be rejected whenever any other entry is unacked.
            yield return ExceedsBoundError(nameof(EntryBytesMax), nameof(UnackedBytesMax), UnackedBytesMax);
        }
    }

    /// <summary>
    /// The retry policy for object store requests. If the initial delay exceeds the maximum delay, it is also used as the maximum.
    /// </summary>
    internal Retry ObjectRetry(TimeProvider time) =>
        new(time, ObjectRetryDelay, ObjectRetryDelayMax > ObjectRetryDelay ? ObjectRetryDelayMax : ObjectRetryDelay, ObjectAttemptsMax);

    /// <summary>Whether a writer outlasts a full bucket or metadata store. The server sets this, and bounds its clients' waits.</summary>
    internal bool WaitsForSpace { get; init; }

    /// <summary>Tests raise it to write the long segments of earlier releases.</summary>
    internal int ObjectSegmentBlocksMax { get; init; } = Writing.FlushRateLimiter.BlocksPerSegment;

    /// <summary>Throws Invalid if a required value is not positive, which would make the log hang.</summary>
    internal void RequirePositiveValues()
    {
        foreach (var property in typeof(WoodpeckerOptions).GetProperties())
        {
            var value = property.CanWrite ? property.GetValue(this) : null;
            if (value is <= 0 or <= 0L or <= 0.0 or double.NaN or TimeSpan { Ticks: <= 0 }
                && property.GetCustomAttribute<RangeAttribute>() is { Minimum: > 0 or > 0.0 } range)
            {
                throw MiniMilvusException.Invalid(string.Create(
                    CultureInfo.InvariantCulture,
                    $"{nameof(WoodpeckerOptions)}.{property.Name}: expected {TimeRangeAttribute.Describe(range)}, found '{value}'"));
            }
        }
    }

    private static ValidationResult ExceedsBoundError(string name, string other, IFormattable bound) =>
        new(string.Create(CultureInfo.InvariantCulture, $"at most the {bound} of {other}"), [name]);
}
