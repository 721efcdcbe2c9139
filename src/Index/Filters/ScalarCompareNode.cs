using System.Numerics;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Runtime.Intrinsics;
using MiniMilvus.Core.Expressions;
using MiniMilvus.Core.Rows;

namespace MiniMilvus.Index.Filters;

/// <summary>Compares a numeric column with a constant of the same type, using 256-bit SIMD.</summary>
internal sealed class ScalarCompareNode<T>(Core.FieldId field, CompareOperator op, T constant, bool isNegated) : PredicateNode
    where T : unmanaged, INumber<T>
{
    public override void Evaluate(in ColumnBatch batch, Span<ulong> into)
    {
        if (batch.Find(field) is not ScalarColumn<T> column)
        {
            into.Clear();
            return;
        }

        ReadOnlySpan<T> values = column.Values.Span[..batch.Rows];
        bool isInverted = isNegated;
        switch (op)
        {
            case CompareOperator.Equal: CompareAll<IsEqual>(values, into); break;
            case CompareOperator.NotEqual: CompareAll<IsEqual>(values, into); isInverted = !isNegated; break;
            case CompareOperator.Less: CompareAll<IsLess>(values, into); break;
            case CompareOperator.LessOrEqual: CompareAll<IsLessOrEqual>(values, into); break;
            case CompareOperator.Greater: CompareAll<IsGreater>(values, into); break;
            default: CompareAll<IsGreaterOrEqual>(values, into); break;
        }

        ApplyNegationAndNulls(into, batch.Rows, isInverted, column.Valid);
    }

    private void CompareAll<TComparison>(ReadOnlySpan<T> values, Span<ulong> into) where TComparison : struct, IComparison
    {
        ref T firstValue = ref MemoryMarshal.GetReference(values);
        Vector256<T> constantVector = Vector256.Create(constant);
        int lanes = Vector256<T>.Count;
        for (int word = 0; word < into.Length; word++)
        {
            int first = word << 6, end = Math.Min(values.Length, first + 64), row = first;
            ulong bits = 0;
            for (; row <= end - lanes; row += lanes)
            {
                Vector256<T> valueVector = Vector256.LoadUnsafe(ref Unsafe.Add(ref firstValue, row));
                bits |= (ulong)TComparison.Test(valueVector, constantVector).ExtractMostSignificantBits() << (row - first);
            }

            for (; row < end; row++)
            {
                if (TComparison.Test(values[row], constant)) bits |= 1UL << (row - first);
            }

            into[word] = bits;
        }
    }

    private interface IComparison
    {
        static abstract Vector256<T> Test(Vector256<T> a, Vector256<T> b);

        static abstract bool Test(T a, T b);
    }

    private readonly struct IsEqual : IComparison
    {
        public static Vector256<T> Test(Vector256<T> a, Vector256<T> b) => Vector256.Equals(a, b);
        public static bool Test(T a, T b) => a == b;
    }

    private readonly struct IsLess : IComparison
    {
        public static Vector256<T> Test(Vector256<T> a, Vector256<T> b) => Vector256.LessThan(a, b);
        public static bool Test(T a, T b) => a < b;
    }

    private readonly struct IsLessOrEqual : IComparison
    {
        public static Vector256<T> Test(Vector256<T> a, Vector256<T> b) => Vector256.LessThanOrEqual(a, b);
        public static bool Test(T a, T b) => a <= b;
    }

    private readonly struct IsGreater : IComparison
    {
        public static Vector256<T> Test(Vector256<T> a, Vector256<T> b) => Vector256.GreaterThan(a, b);
        public static bool Test(T a, T b) => a > b;
    }

    private readonly struct IsGreaterOrEqual : IComparison
    {
        public static Vector256<T> Test(Vector256<T> a, Vector256<T> b) => Vector256.GreaterThanOrEqual(a, b);
        public static bool Test(T a, T b) => a >= b;
    }
}
