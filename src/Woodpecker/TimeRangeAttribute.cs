using System.ComponentModel.DataAnnotations;

namespace MiniMilvus.Woodpecker;

/// <summary>A <see cref="TimeSpan"/> range, parsed in the invariant culture.</summary>
[AttributeUsage(AttributeTargets.Property)]
internal sealed class TimeRangeAttribute : RangeAttribute
{
    public TimeRangeAttribute(string minimum, string maximum)
        : base(typeof(TimeSpan), minimum, maximum) => (ParseLimitsInInvariantCulture, ConvertValueInInvariantCulture) = (true, true);
}
